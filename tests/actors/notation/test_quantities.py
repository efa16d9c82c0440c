import pytest

from actors.notation.quantities import Number
from experiments.suite.run_config import check_setting


@pytest.mark.parametrize(
    ("text", "unit", "value"),
    [
        (".5", "s", 0.5),
        ("-.5e1", "s", -5),
        ("10sec", "s", 10),
        ("2 minutes", "s", 120),
        ("400usec", "ms", 0.4),
        ("3 milliseconds", "us", 3000),
        ("1GB", "bytes", 10**9),
        ("1GiB", "bytes", 2**30),
        ("120MiB/s", "mb", 125.82912),
        ("120 MB/sec", "mb", 120),
        ("120 Mb/sec", "mbit", 120),
        ("1GiB", "megabytes", 1073.741824),
    ],
)
def test_numbers_are_read_as_people_and_fio_write_them(text: str, unit: str, value: float) -> None:
    assert Number(unit_key=unit).read(text) == value


@pytest.mark.parametrize("written", ["5.000", 2.5, True, "many", 0, "11", float("nan")])
def test_a_refusal_names_the_range(written: object) -> None:
    with pytest.raises(ValueError, match="whole number from 1 to 10"):
        Number(1, 10, is_whole=True).read(written)


@pytest.mark.parametrize(
    "written", ["100m", "10%", "0.1 cores", "0.1 CPU", "100 millicores", "0.1"]
)
def test_a_quota_is_read_as_kubernetes_and_systemd_write_it(written: str) -> None:
    assert check_setting("soft_quota_cores", written) == 0.1


def test_each_setting_of_cores_takes_their_units() -> None:
    assert (
        check_setting("modelled_cores", "2 cores") == check_setting("cores_per_host", "2000m") == 2
    )
    with pytest.raises(ValueError, match="thousandths"):
        check_setting("soft_quota_cores", "100M")


@pytest.mark.parametrize("written", ["3m", "3 hosts"])
def test_a_small_range_gets_no_advice_to_write_millions(written: str) -> None:
    with pytest.raises(ValueError, match="from 1 to 10"):
        Number(1, 10).read(written)
