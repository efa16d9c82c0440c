"""Describes how readers reach the dashboard: on loopback, over a network, or through a proxy."""

import ipaddress
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple, Self
from urllib.parse import quote, urlsplit

from flask import has_request_context, request

from experiments.errors import ArgumentError

LOOPBACK_NAMES = ("127.0.0.1", "localhost", "::1")

_PROXY_HEADERS = re.compile(r"forwarded|via|x-real-ip|x-forwarded-.*", re.IGNORECASE)


class Access(NamedTuple):
    """The options of `paxoscope dashboard` that say how it is reached."""

    host: str = "127.0.0.1"
    """The address that the server listens on."""
    allowed_hosts: Sequence[str] = ()
    """Additional host names to accept in requests."""
    prefix: str = ""
    """The path at which a proxy shows the dashboard, percent-encoded and without a final slash."""

    @classmethod
    def parse(cls, host: str, allowed_hosts: Sequence[str], prefix: str) -> Self:
        """Parse the options as the user typed them. Raise ArgumentError."""
        return cls(
            host, [_parse_allowed_host(name) for name in allowed_hosts], _parse_prefix(prefix)
        )

    @property
    def is_public(self) -> bool:
        """Whether other machines can connect."""
        return not _is_loopback(self.host)

    @property
    def is_private(self) -> bool:
        """Whether it is meant only for browsers that connect directly on loopback."""
        return not (self.is_public or self.allowed_hosts or self.prefix)

    def allows(self, name: str) -> bool:
        """Return whether requests for a host name are answered."""
        if self.is_public and not self.allowed_hosts:
            return True
        return name in (*LOOPBACK_NAMES, self.host.lower(), *self.allowed_hosts)


def parse_cluster_address(text: str) -> str:
    """Return the address of a Ray dashboard without a final slash. Raise ArgumentError.

    Pages show it and link to it, so it must be a web address without a password.
    """
    if "@" in text:
        masked = re.sub(r"^(\w+://)?.*@", r"\1***@", text, flags=re.DOTALL)
        reason = "must have no user name or password, because pages show it"
        raise ArgumentError("address", masked, reason)
    if not re.fullmatch(r"https?://[^\s/?#]+(/[^\s?#]*)?", text):
        reason = "must be the address of Ray's dashboard, such as http://HEAD:8265"
        raise ArgumentError("address", text, reason)
    return text.rstrip("/")


def is_proxied() -> bool:
    """Return whether the current request shows that it came through a proxy.

    A proxy may replace the host name with the server's. But it usually adds a header, and a
    browser sends the origin of its page with each POST.
    """
    if not has_request_context():
        return False
    origin = request.origin or "null"  # Browsers send this word if they withhold the origin.
    if origin != "null" and not _is_loopback(host_name(origin)):
        return True
    return any(_PROXY_HEADERS.fullmatch(name) for name, _value in request.headers)


def host_name(address: str) -> str:
    """Return the host of HOST, HOST:PORT or a URL in lower case, or "" if there is none."""
    with suppress(ValueError):
        return urlsplit(address if "//" in address else f"//{address}").hostname or ""
    return ""


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"


def _parse_allowed_host(text: str) -> str:
    with suppress(ValueError):  # Outside of a URL, an IPv6 address has no brackets.
        return str(ipaddress.ip_address(text))
    name = host_name(text)
    if not re.fullmatch(r"[a-z0-9_:][a-z0-9_.:-]*", name):
        reason = "must be one host name, such as hub.example.org; repeat the option for more"
        raise ArgumentError("allow-host", text, reason)
    return name


def _parse_prefix(text: str) -> str:
    if not text.strip("/"):
        return ""
    parts = text.strip("/").split("/")
    if any(part in ("", ".", "..") or re.search(r"[?#\\]", part) for part in parts):
        reason = "must be only the path of the address, such as /user/anna/proxy/8050"
        raise ArgumentError("prefix", text, reason)
    return quote("/".join(["", *parts]), safe="/%@:+=,", errors="surrogateescape")
