"""An alarm rings once per setting, and with a timer file never before its time."""

import asyncio
import sys
from contextlib import closing
from unittest.mock import Mock

import psutil
import pytest

from actors.transport.alarm import Alarm
from actors.transport.clock import Clock


@pytest.mark.skipif(sys.platform != "linux", reason="needs timer files")
@pytest.mark.parametrize("dilation", [1, 3])
def test_a_delay_below_a_millisecond_is_not_rounded_to_zero(on_loop, dilation):
    async def test():
        clock, rings, files = Clock(dilation), asyncio.Queue(), psutil.Process().num_fds()
        with closing(Alarm(clock, lambda: rings.put_nowait(clock.now()))) as alarm:
            for _ in range(20):
                alarm.set(due_at := clock.now() + 0.000_1)
                assert await rings.get() >= due_at
        assert psutil.Process().num_fds() <= files

    on_loop(test)


@pytest.mark.parametrize("has_timer_files", [True, False])
def test_only_the_last_setting_rings_and_none_after_closing(on_loop, has_timer_files, monkeypatch):
    if not has_timer_files:
        monkeypatch.setattr("actors.transport.alarm.TimerFile", Mock(side_effect=OSError))

    async def test():
        clock, act = Clock(), Mock()

        async def rings_so_far():
            for _ in range(2):  # The loop polls its files in between.
                await asyncio.sleep(0.002)
            return act.call_count

        with closing(Alarm(clock, act)) as alarm:
            alarm.set(0)
            alarm.set(clock.now() + 1000)
            assert await rings_so_far() == 0
            alarm.set(0)
            assert await rings_so_far() == 1
            alarm.set(0)
        assert await rings_so_far() == 1

    on_loop(test)
