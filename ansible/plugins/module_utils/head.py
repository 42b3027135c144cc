# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""A client for the HTTP API of the heads, over a local socket or TLS.

Every head accepts every request. If a head does not answer, the request goes to the next head. A change is sent to a second head only
if the first head has certainly not received the change.
"""

import errno
import glob
import http.client
import io
import json
import os
import re
import socket
import ssl
import tempfile
import time
from urllib.parse import quote, urlsplit

from ansible_collections.clustervision.luna.plugins.module_utils.fields import FORMAT

SOCKET = "unix:///run/luna/luna.sock"
PORT = 7051
# Timeout for a connection in seconds. It is short, because a head can be off.
CONNECT_TIME = 3
# Interval of TCP keepalive packets in seconds, for connections that wait for a long job.
KEEPALIVE = 15


class Refused(Exception):
    """An error of a head, or a missing response.

    kind is the kind of the error in the API: not-found, exists, invalid, in-use, refused, denied, unavailable, unknown, internal.
    """

    def __init__(self, kind, message, object_type="", name="", users=()):
        super().__init__(" ".join([message] + list(users)))
        self.kind = kind
        self.object_type = object_type
        self.name = name
        self.users = list(users)


class _NotReached(Exception):
    """The head has not received the request."""


class _NoAnswer(Exception):
    """The head may have received the request, but the response is missing."""


class _SocketConnection(http.client.HTTPConnection):
    """HTTP over the local socket of a head."""

    def __init__(self, path, timeout):
        super().__init__("localhost", timeout=timeout)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


class _Head:
    """A head with its address. The function contexts returns a TLS context for each credential."""

    def __init__(self, address, contexts):
        self.address = address
        self.contexts = contexts
        url = urlsplit(address)
        self.socket = url.path if url.scheme == "unix" else ""
        try:
            self.host, self.port = url.hostname, url.port or PORT
        except ValueError:
            self.host = None
        if not (url.scheme == "unix" and self.socket and not url.netloc
                or url.scheme == "https" and self.host and not url.path.strip("/")):
            raise Refused("invalid", "'%s' is not an address of a head: use unix:///PATH or https://HOST[:%d]" % (address, PORT))

    def send(self, method, path, body, timeout):
        """Send a request, and return the HTTPResponse and the connection."""
        connection = self._connect()
        try:
            connection.sock.settimeout(timeout)
            headers = {} if body is None else {"Content-Type": "application/json"}
            if isinstance(body, io.BufferedReader):
                headers = {"Content-Type": "application/octet-stream", "Content-Length": str(body.seek(0, os.SEEK_END))}
                body.seek(0)
            headers["Luna-Format"] = str(FORMAT)
            connection.request(method, path, body, headers)
            return connection.getresponse(), connection
        except ssl.SSLError as e:  # with TLS 1.3, the client gets the refusal of its certificate only here
            connection.close()
            if "alert" not in str(e).lower():
                raise _NoAnswer("%s: %s" % (self.address, e))
            raise Refused("denied", "%s refuses the credential (%s): create a credential with `luna credential add` as root on a head "
                          "of the cluster" % (self.address, e.reason))
        except socket.timeout:
            connection.close()
            raise _NoAnswer("%s: no answer within %s s" % (self.address, timeout))
        except (OSError, http.client.HTTPException) as e:
            connection.close()
            raise _NoAnswer("%s: the connection was closed: %s" % (self.address, e or type(e).__name__))

    def _connect(self):
        if self.socket:
            connection = _SocketConnection(self.socket, CONNECT_TIME)
            try:
                connection.connect()
            except OSError as e:
                raise _NotReached(self._socket_error(e))
            return connection
        untrusted = None
        for context in self.contexts():
            connection = http.client.HTTPSConnection(self.host, self.port, timeout=CONNECT_TIME, context=context)
            try:
                connection.connect()
                keep_alive(connection.sock)
                return connection
            except (OSError, ssl.CertificateError) as e:
                if not (isinstance(e, ssl.CertificateError) or getattr(e, "reason", "") == "CERTIFICATE_VERIFY_FAILED"):
                    late = isinstance(e, socket.timeout)
                    raise _NotReached("%s: %s" % (self.address, "no answer within %d s" % CONNECT_TIME if late else e.strerror or e))
                untrusted = e  # a credential of another cluster, or an address that is not in the certificate
        raise Refused("denied", "the certificate of %s does not match the credentials: the head belongs to a different cluster, or has a "
                      "different address (%s)" % (self.address, getattr(untrusted, "verify_message", untrusted)))

    def _socket_error(self, e):
        if e.errno == errno.EACCES:
            return "only root can use the socket %s: use become, or server: https://HEAD with an admin credential" % self.socket
        if e.errno in (errno.ENOENT, errno.ECONNREFUSED):
            return "the agent does not run (%s): see `systemctl status luna`" % self.socket
        return "%s: %s" % (self.address, e.strerror or e)


def keep_alive(sock):
    """Detect a peer without power within about a minute."""
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for name, value in (("TCP_KEEPIDLE", KEEPALIVE), ("TCP_KEEPINTVL", KEEPALIVE), ("TCP_KEEPCNT", 3)):
        if hasattr(socket, name):
            sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)


CERTIFICATE = re.compile("-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", re.DOTALL)


def context_of(credential):
    """Return the TLS context for a credential: a PEM file with the authority, the certificate and the key."""
    with open(credential) as f:
        pem = f.read()
    certificates = CERTIFICATE.findall(pem)
    key = CERTIFICATE.sub("", pem)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata="\n".join(certificates))
    # get_ca_certs returns only the authorities. The remaining certificate belongs to the key.
    authorities = {ssl.DER_cert_to_PEM_cert(der).strip() for der in context.get_ca_certs(binary_form=True)}
    own = [c for c in certificates if ssl.DER_cert_to_PEM_cert(ssl.PEM_cert_to_DER_cert(c)).strip() not in authorities]
    if not authorities or not own:
        raise ValueError("the file is not a credential from `luna credential add`, with authority, certificate and key")
    with tempfile.NamedTemporaryFile("w", prefix="luna-") as f:  # mode 0600; the module ssl reads only files
        f.write("\n".join(own) + "\n" + key)
        f.flush()
        context.load_cert_chain(f.name)
    return context


def credential_files(asked):
    """Return the files that may contain credentials, as in the command luna."""
    if asked:
        return [os.path.expanduser(asked)]
    files = sorted(glob.glob(os.path.expanduser("~/.luna/*.pem")))
    return files + [f for f in ["/etc/luna/admin.pem"] if os.access(f, os.R_OK)]


def keep_credential(cluster, pem):
    """Store the first admin credential in the directory of the command luna, and return the path."""
    directory = os.path.expanduser("~/.luna")
    os.makedirs(directory, mode=0o700, exist_ok=True)
    path = os.path.join(directory, cluster + ".pem")
    with os.fdopen(os.open(path, os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o600), "w") as f:
        f.write(pem)
    return path


class Client:
    """A client for the heads of a cluster. Each request goes to the first head that answers.

    The function warn is called if a head does not answer, if a response may be stale, or if a head warns about a request.
    """

    def __init__(self, servers=None, credential=None, timeout=30, warn=None):
        self.timeout = timeout
        self.warn = warn or (lambda text: None)
        self.credential = credential
        self._contexts = None
        named = [s.strip() for s in servers or [] if s.strip()]  # an empty environment variable has no effect
        self.heads = [_Head(s, self._tls) for s in named or [SOCKET]]
        self.warned = set()

    def _tls(self):
        if self._contexts is None:
            self._contexts = []
            files = credential_files(self.credential)
            for f in files:
                try:
                    self._contexts.append(context_of(f))
                except (OSError, ValueError) as e:
                    if self.credential:
                        raise Refused("denied", "cannot use the credential %s: %s" % (f, e))
                    self._warn_once("the credential %s is ignored: %s" % (f, e))
            if not self._contexts:
                raise Refused("denied", "https needs a credential, but ~/.luna and /etc/luna/admin.pem have none: create a credential with "
                              "`luna credential add` as root on a head, and set the option credential")
        return self._contexts

    def _warn_once(self, text):
        if text not in self.warned:
            self.warned.add(text)
            self.warn(text)

    def get(self, path):
        """Return the response to a GET request."""
        return self._ask("GET", path)

    def preview(self, method, path, body=None):
        """Return the response to a dry run of a change."""
        return self._ask(method, dry(path), body)

    def change(self, method, path, body=None, repeat=None):
        """Make a change and return the response of the API.

        If the response is lost, change sends a dry run of the same change. If the dry run changes nothing, the change was made, and the
        result has the entry -1. repeat contains the method, the path and the body of the dry run, if the request cannot be repeated.
        """
        try:
            return self._ask(method, path, body, changes=True)
        except Refused as e:
            if e.kind != "unknown":
                raise
            if not self._made(*(repeat or (method, path, body))):
                raise
            self._warn_once("%s; a dry run shows that it was made" % e)
            return {"entry": -1}

    def _made(self, method, path, body):
        """Return whether a change without a response was made. The timeout is long enough for an election."""
        end = time.time() + 12
        while time.time() < end:
            try:
                if not self.preview(method, path, body).get("changes"):
                    return True
            except Refused as e:
                if method == "DELETE" and e.kind == "not-found":
                    return True
                if e.kind not in ("unavailable", "unknown"):
                    return False
            time.sleep(0.5)
        return False

    def upload(self, sha256: str, path: "os.PathLike[str]") -> None:
        """Send a file for netboot entries."""
        with open(path, "rb") as content:
            _, connection = self._reach("PUT", "/v1/uploads/" + sha256, content, None, changes=True)
        connection.close()

    def job(self, path, body):
        """Start a long job, and yield its events. The last event has the phase done."""
        response, connection = self._reach("POST", path, body, None, changes=True)
        with connection_of(connection):
            try:
                for line in response:
                    event = json.loads(line.decode())
                    if event.get("error"):
                        raise refusal(event["error"])
                    yield event
                    if event.get("phase") == "done":
                        return
            except (OSError, ValueError, http.client.HTTPException):
                pass
        raise Refused("unknown", "the connection to the head was lost during the job: see the log of the head, and run the task again")

    def _ask(self, method, path, body=None, changes=False):
        response, connection = self._reach(method, path, body, self.timeout, changes)
        with connection_of(connection):
            try:
                return json.loads(response.read().decode() or "null")
            except (OSError, ValueError, http.client.HTTPException) as e:
                raise Refused("unknown" if changes else "unavailable", "the response of the head is incomplete: %s" % e)

    def _reach(self, method, path, body, timeout, changes):
        """Send a request to the first head that accepts the request, and return the response.

        A stale response is used only if no head has a current response.
        """
        data = body if body is None or isinstance(body, io.BufferedReader) else json.dumps(body).encode()
        failures, old = [], None
        for head in list(self.heads):
            try:
                answer = head.send(method, path, data, timeout)
                stale = answer[0].headers.get("Luna-Stale")
                if stale and not changes and not old:
                    old = answer
                    failures.append("%s: %s" % (head.address, stale))
                    self._last(head)
                    continue
                taken = checked(answer)
                for text in failures:
                    self._warn_once("used head %s: %s" % (head.address, text))
                if stale:
                    self._warn_once(stale)
                self._warn_about_request(taken[0])
                return taken
            except _NotReached as e:
                failures.append(str(e))
            except _NoAnswer as e:
                if changes:
                    self._last(head)
                    raise Refused("unknown", "the change may have been made or not: %s: run the task again, "
                                  "which makes only missing changes" % e)
                failures.append(str(e))
            except Refused as e:
                if e.kind != "unavailable":
                    raise
                failures.append("%s: %s" % (head.address, e))
            self._last(head)
        if old:
            for text in failures:
                self._warn_once(text)
            return checked(old)
        raise Refused("unavailable", "no head accepts the request: " + "; ".join(failures))

    def _warn_about_request(self, response: http.client.HTTPResponse) -> None:
        """Pass on the warnings in the headers of a response, without their codes."""
        for value in response.headers.get_all("Luna-Warning", []):
            self._warn_once(value.partition(": ")[2])

    def _last(self, head):
        """Move the head to the end of the list."""
        self.heads.remove(head)
        self.heads.append(head)


class connection_of:
    """A context manager that closes a connection."""

    def __init__(self, connection):
        self.connection = connection

    def __enter__(self):
        return self.connection

    def __exit__(self, *unused):
        self.connection.close()


def checked(answer):
    """Return the response, or raise the error in the response."""
    response, connection = answer
    if response.status >= 300:
        with connection_of(connection):
            raise read_refusal(response)
    return answer


def dry(path):
    """Return the path for a dry run."""
    return path + ("&" if "?" in path else "?") + "dry_run=true"


def url(pattern, *names):
    """Return a path with quoted names."""
    return pattern % tuple(quote(n, safe="") for n in names)


def refusal(e):
    """Return the exception for an error of the API."""
    return Refused(e["kind"], e["message"], e.get("object", ""), e.get("name", ""), e.get("users") or [])


def read_refusal(response):
    """Return the exception for an HTTP response with an error status."""
    text = response.read(1 << 20).decode(errors="replace")
    try:
        return refusal(json.loads(text))
    except (ValueError, KeyError, TypeError):
        pass
    if response.status in (404, 405):
        return Refused("internal", "the release of Luna on the head does not support this request: upgrade luna on all heads")
    return Refused("internal", "unexpected response %d %s: %s" % (response.status, response.reason, text.strip()[:200]))
