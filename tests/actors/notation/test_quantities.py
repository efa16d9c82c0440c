import pytest

from actors.notation.quantities import Number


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
