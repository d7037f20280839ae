namespace OrleansKv.GrainStorage;

public interface ICounterGrain : IGrainWithStringKey
{
    /// <summary>Adds one, and returns the count that is stored.</summary>
    Task<int> AddOneAsync();

    Task<int> GetAsync();

    Task GrowAsync(int characters);
}

public sealed class CounterGrain([PersistentState("counter")] IPersistentState<Inventory> state) : Grain, ICounterGrain
{
    public async Task<int> AddOneAsync()
    {
        state.State.Count++;
        await state.WriteStateAsync();
        return state.State.Count;
    }

    public Task<int> GetAsync() => Task.FromResult(state.State.Count);

    public Task GrowAsync(int characters)
    {
        state.State.Name = new string('x', characters);
        return state.WriteStateAsync();
    }
}
