"""Certificates for peers on other machines."""

from __future__ import annotations

import contextlib
import os
import ssl
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from .._arguments import plain, wrong_type
from .._errors import ConchError
from ._address import read_text
from ._names import Names

_PARTIAL_CHAIN = 0x80000  # An intermediate authority can be trusted. Python 3.9 has no name for it.
# Only the port that members use among themselves agrees to this protocol in ALPN.
JOIN_PROTOCOL = "conch-join"


@dataclass(frozen=True)
class TLS:
    """The files by which a program proves its name, and knows the peers.

    New connections use the files as they are then, so they can be renewed at any time.

    Attributes:
        cert: The program's certificate, as from `conch tls issue NAME --program`.
        key: Its key. The default is NAME-key.pem or NAME.key beside the certificate.
        ca: The authorities to trust. The default is ca.pem or ca.crt beside the certificate.
        domain: The trust domains of the peers' SPIFFE IDs, as for --tls-domain.
        names: How host names or other IDs map to peers, as for --tls-names.
    """

    cert: str | os.PathLike[str]
    key: str | os.PathLike[str] | None = None
    ca: str | os.PathLike[str] | None = None
    domain: str | None = None
    names: str | None = None

    @classmethod
    def from_environment(cls) -> TLS | None:
        """Read $CONCH_TLS_CERT, $CONCH_TLS_KEY and so on. Return None without a certificate."""
        names = ("CERT", "KEY", "CA", "DOMAIN", "NAMES")
        cert, *others = (os.environ.get("CONCH_TLS_" + name) for name in names)
        return cls(cert, *others) if cert else None


@dataclass(frozen=True)
class Credential:
    """The decoded string of a remote client, with its certificates and its key loaded for TLS."""

    addrs: list[str]
    context: ssl.SSLContext = field(repr=False)
    ca: bytes = field(repr=False)
    cert: bytes = field(repr=False)


class Credentials:
    """Makes the context for each handshake, and judges who has answered."""

    def __init__(self, tls: TLS | ssl.SSLContext):
        self.credential: Credential | None = None  # The context is that of this credential.
        self.file = ""  # The credential can be read again from this path.
        self.cluster_id = 0  # that of the latest peer; a forked child inherits it
        self._files: tuple[Path, ...] = ()
        self._contents: list[bytes] = []
        self._names = Names()
        if not isinstance(tls, TLS):  # gevent and eventlet replace the class ssl.SSLContext.
            if not hasattr(tls, "verify_mode"):
                raise wrong_type("tls", tls, "a conch.TLS or an SSLContext")
            if tls.verify_mode != ssl.CERT_REQUIRED:
                raise ValueError("the SSLContext trusts anybody: set verify_mode to CERT_REQUIRED")
            self._context = tls
            return
        self._files, self._names = _files_of(tls), Names(tls.names, tls.domain)
        self._reload()

    @classmethod
    def of(cls, credential: Credential, file: str = "") -> Credentials:
        """Return the certificates of a remote client."""
        credentials = cls(credential.context)
        credentials.credential, credentials.file = credential, file
        return credentials

    @property
    def invited(self) -> bool:
        """Report whether the certificates are those of a credential."""
        return self.credential is not None

    def replace(self, credential: Credential) -> None:
        """Use another credential for new connections."""
        self.credential, self._context = credential, credential.context

    def context(self) -> ssl.SSLContext:
        """Return a context for the files as they are now or, if they do not fit, as they were."""
        if self._files:
            # A renewal may have replaced only one of the files so far.
            with contextlib.suppress(ConchError):
                self._reload()
        return self._context

    def _reload(self) -> None:
        try:
            contents = [file.read_bytes() for file in self._files]
        except OSError as error:
            raise ConchError(f"TLS: {error}") from error
        if contents != self._contents:
            self._context, self._contents = _load(*self._files), contents

    def check_peer(self, certificate: dict[str, Any]) -> None:
        """Raise SSLError unless a verified certificate is that of a peer, and not of a program."""
        if objection := self._names.objection(certificate):
            raise ssl.SSLError(0, objection)


def _files_of(tls: TLS) -> tuple[Path, Path, Path]:
    """Return the certificate, the key and the authorities, where common tools write them."""
    cert = Path(plain(tls.cert)).absolute()
    keys = [Path(str(cert).removesuffix(".pem") + "-key.pem"), cert.with_suffix(".key")]
    with contextlib.suppress(OSError):  # Loading reports it.
        keys += [cert] if b"PRIVATE KEY-----" in cert.read_bytes() else []
    authorities = [cert.with_name("ca.pem"), cert.with_name("ca.crt")]

    def find(named: str | os.PathLike[str] | None, usual: list[Path]) -> Path:
        if named:
            return Path(plain(named)).absolute()
        return next(filter(os.path.exists, usual), usual[0])

    return cert, find(tls.key, keys), find(tls.ca, authorities)


def new_context() -> ssl.SSLContext:
    """Return a context for connections to peers. It has no certificates yet."""
    if not ssl.HAS_TLSv1_3:
        raise ConchError(
            f"Conch needs TLS 1.3, which this Python's {ssl.OPENSSL_VERSION} lacks; "
            "use another Python, such as one from python.org or Homebrew"
        )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False  # A certificate is for a peer's name, at any address.
    context.set_alpn_protocols(["http/1.1"])
    return context


def _load(cert: Path, key: Path, ca: Path) -> ssl.SSLContext:
    def no_password() -> str:
        raise ConchError(f"TLS: the key {key} is encrypted; decrypt it, or pass an SSLContext")

    context = new_context()
    context.verify_flags |= _PARTIAL_CHAIN
    try:
        context.load_verify_locations(cadata=read_text(ca).encode("ascii", "ignore").decode())
    except (OSError, ValueError) as error:
        raise ConchError(f"TLS: {ca} has no certificate of an authority in PEM: {error}") from error
    try:
        context.load_cert_chain(cert, key, no_password)
    except OSError as error:
        raise ConchError(
            f"TLS: {cert} and {key} are not a certificate and its key in PEM, "
            f"as `conch tls show` can explain: {error}"
        ) from error
    return context
