namespace OrleansKv.Silo.Data.Files;

/// <summary>What wrote the records of a JSON file.</summary>
internal enum JsonSource
{
    /// <summary><c>kv export</c>, or the API's stream of keys.</summary>
    Export,

    /// <summary>Any program: each object is a value, and one of its fields is the key.</summary>
    Plain,

    /// <summary><c>aws dynamodb scan</c>: attributes with type tags.</summary>
    DynamoItem,

    /// <summary>DynamoDB's export to S3: the same, inside a field "Item".</summary>
    DynamoExport,

    /// <summary><c>consul kv export</c>: values in base64.</summary>
    Consul,

    /// <summary><c>etcdctl get -w json</c>: keys and values in base64.</summary>
    Etcd,
}
