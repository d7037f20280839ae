using System.Globalization;
using System.Text;

namespace OrleansKv.Redis;

internal static class Floats
{
    public static byte[] Format(double number) => Encoding.ASCII.GetBytes(number.ToString("g17", CultureInfo.InvariantCulture));
}
