global using System.Collections.Immutable;
global using System.Globalization;
global using System.Text.Json;
global using System.Text.Json.Serialization.Metadata;
global using Microsoft.Extensions.Logging;
#if !NET9_0_OR_GREATER
global using Lock = object;
#endif
