using System.Globalization;
using OrleansKv.Commands.Backup.Repositories;
using OrleansKv.Commands.Data;

namespace OrleansKv.Silo.Backup;

/// <summary>The time of <c>kv restore --at</c>.</summary>
public sealed class PointTimeTests
{
    private static readonly TimeZoneInfo Berlin = TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin");
    private static readonly DateTimeOffset Now = new(2027, 1, 31, 13, 20, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("14:05", "2027-01-31T14:05:00.000+01:00")]
    [InlineData(" 9:05:30 ", "2027-01-31T09:05:30.000+01:00")]
    [InlineData("23:55", "2027-01-30T23:55:00.000+01:00")]
    [InlineData("2027-01-31 14:05", "2027-01-31T14:05:00.000+01:00")]
    [InlineData("2026-07-01T14:05:30.25", "2026-07-01T14:05:30.250+02:00")]
    [InlineData("2027-01-31T13:05:30Z", "2027-01-31T14:05:30.000+01:00")]
    [InlineData("2027-01-31 13:05:30Z", "2027-01-31T14:05:30.000+01:00")]
    [InlineData("2027-01-31 13:05 UTC", "2027-01-31T14:05:00.000+01:00")]
    [InlineData("2027-01-31 08:05:30-05:00", "2027-01-31T14:05:30.000+01:00")]
    [InlineData("2027-01-31T13:05:30+0000", "2027-01-31T14:05:30.000+01:00")]
    [InlineData("2027-01-31T13:05:30.123456789Z", "2027-01-31T14:05:30.123+01:00")]
    [InlineData("2027-01-31T13:05:30,123456789+00:00", "2027-01-31T14:05:30.123+01:00")]
    [InlineData("2026-10-25T02:30+02:00", "2026-10-25T02:30:00.000+02:00")]
    public void A_time_without_a_zone_is_local_and_each_is_shown_with_its_zone(string typed, string shown)
    {
        Assert.Equal(shown, PointTime.Show(PointTime.Parse(typed, Berlin, Now), Berlin));
        Assert.Equal(DateTimeOffset.Parse(shown, CultureInfo.InvariantCulture), PointTime.Parse(shown, TimeZoneInfo.Utc, Now));
    }

    [Theory]
    [InlineData("", "must be a time")]
    [InlineData("yesterday", "must be a time")]
    [InlineData("2027-01-31", "must be a time")]
    [InlineData("01/02/2027 14:05", "must be a time")]
    [InlineData("24:00", "must be a time")]
    [InlineData("0001-01-01 00:00", "must be a time")]
    [InlineData("2026-10-25 02:30", "Add an offset")]
    [InlineData("2026-03-29 02:30", "Add an offset")]
    public void A_text_that_is_not_one_time_is_refused(string typed, string reason) =>
        Assert.Contains(reason, Assert.Throws<CommandException>(() => PointTime.Parse(typed, Berlin, Now)).Message);

    [Theory]
    [InlineData("Europe/Moscow", "2014-10-26 01:30", "2027-01-01T00:00Z")]
    [InlineData("Europe/Dublin", "2026-10-25 01:30", "2027-01-01T00:00Z")]
    [InlineData("Europe/Berlin", "02:30", "2026-10-25T01:10Z")]
    public void Each_time_that_the_clocks_showed_twice_is_refused(string zone, string typed, string now) => Assert.Throws<CommandException>(
        () => PointTime.Parse(typed, TimeZoneInfo.FindSystemTimeZoneById(zone), DateTimeOffset.Parse(now, CultureInfo.InvariantCulture)));

    [Theory]
    [InlineData("KST-9", 540)]
    [InlineData("UTC+3", -180)]
    [InlineData("IST-5:30", 330)]
    [InlineData("<-03>3", -180)]
    [InlineData("", 0)]
    [InlineData("CET-1CEST,M3.5.0,M10.5.0/3", null)]
    [InlineData("Europe/Berlim", null)]
    [InlineData("Europe", null)]
    [InlineData("KST", null)]
    [InlineData("XXX-20", null)]
    public void A_zone_without_a_file_is_a_fixed_offset_or_unknown(string variable, int? minutes) =>
        Assert.Equal(minutes, (int?)LocalZone.Of(variable)?.GetUtcOffset(Now).TotalMinutes);
}
