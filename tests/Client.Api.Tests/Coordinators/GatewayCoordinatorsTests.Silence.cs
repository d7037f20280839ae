using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Coordinators;

public sealed partial class GatewayCoordinatorsTests
{
    [Theory]
    [InlineData("get")]
    [InlineData("put")]
    public async Task The_third_attempt_takes_a_new_key_in_case_all_used_keys_lead_to_one_silent_gateway(string kind)
    {
        await SilenceUsedKeysAsync();
        var call = SendAsync(kind);
        _time.Advance(_options.AttemptTimeout);
        await AskedAsync(2);
        _time.Advance(_options.AttemptTimeout);
        Assert.Null(await call.WaitAsync(Patience));
        Assert.Equal(3, _asked.Count);
        Assert.Null(await SendAsync(kind).WaitAsync(Patience));
    }

    [Fact]
    public async Task After_a_write_that_is_sent_once_got_no_answer_the_next_one_takes_a_new_key()
    {
        await SilenceUsedKeysAsync();
        var call = SendAsync("conditional-put");
        _time.Advance(_options.CallTimeout + TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<TimeoutException>(() => call).WaitAsync(Patience);
        Assert.Equal(KvErrorCode.PreconditionFailed, (await SendAsync("conditional-put").WaitAsync(Patience))?.Code);
    }

    [Fact]
    public async Task Requests_with_a_short_timeout_also_leave_a_silent_gateway()
    {
        await SilenceUsedKeysAsync();
        for (var i = 0; i < 2; i++)
        {
            var call = SendAsync("get", TimeSpan.FromSeconds(1));
            _time.Advance(TimeSpan.FromSeconds(2));
            await Assert.ThrowsAsync<TimeoutException>(() => call).WaitAsync(Patience);
        }
        Assert.Null(await SendAsync("get").WaitAsync(Patience));
    }

    [Theory]
    [InlineData("get", true)]
    [InlineData("question", false)]
    public async Task The_keys_stay_while_other_requests_are_answered(string other, bool stay)
    {
        _isSilent = _ => _asked.Count == 1;
        var call = SendAsync("conditional-put");
        _time.Advance(_options.CallTimeout);
        await SendAsync(other);
        _time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<TimeoutException>(() => call).WaitAsync(Patience);
        await SendAsync("get");
        Assert.Equal(stay, _asked.Last() < Lanes.ForManyGateways);
    }

    private async Task SilenceUsedKeysAsync()
    {
        for (var i = 0; i < Lanes.ForManyGateways; i++) await SendAsync("get");
        _isSilent = _asked.ToHashSet().Contains;
        _asked.Clear();
    }
}
