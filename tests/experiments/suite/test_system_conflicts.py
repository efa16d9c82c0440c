import pytest

from experiments.errors import InputError
from experiments.suite import load_suite


@pytest.mark.parametrize(
    ("setting", "instead"),
    [
        ("backend=simulation", "calibrate"),
        ("dilation=2", "testbed"),
        ("profile=ethernet-100mbit", "testbed"),
        ("disk=ssd", "testbed"),
        ("network_delay_ms=1", "testbed"),
        ("regions=aws-2020", "cluster"),
        ("loss_fraction=0.1", "cluster"),
        ("faults=1 slow host 1 by 5ms", "cut"),
        ("faults=1 suspect replica 1", "pause"),
        ("reads_from=leader", "any_replica"),
        ("crash_model=epoch", "full"),
        ("protocol_options=fast=1", "serializable"),
    ],
)
def test_what_an_external_system_cannot_do_is_refused_with_an_alternative(
    setting: str, instead: str
) -> None:
    with pytest.raises(InputError, match=instead) as refused:
        load_suite("throughput", ["protocol=etcd", setting])
    assert setting.partition("=")[0] in str(refused.value)
    assert "\n" not in str(refused.value)
