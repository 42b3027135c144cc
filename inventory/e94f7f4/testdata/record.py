"""Make the samples in this directory with release e94f7f4. README.md has the command."""

import http.client
import http.server
import json
import os
import socket
import socketserver
import subprocess
import sys
import threading
import time
from pathlib import Path

RELEASE = Path(sys.argv[1]).resolve()
WORK = Path("/tmp/luna-sample")
RECORDED: list[str] = []


def ask(method: str, path: str, body: bytes = b"") -> tuple[int, bytes]:
    """Send a request to the agent."""
    connection = http.client.HTTPConnection("luna")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect(str(WORK / "agent.sock"))
    connection.request(method, path, body, {"Content-Type": "application/json"})
    response = connection.getresponse()
    return response.status, response.read()


class Recorder(http.server.BaseHTTPRequestHandler):
    """A proxy that records the changes."""

    def do_GET(self) -> None:
        """Forward a request."""
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, answer = ask(self.command, self.path, body)
        if self.command != "GET":
            request = {"method": self.command, "path": self.path, "body": body.decode(), "status": status}
            RECORDED.append(json.dumps(request))
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(answer)

    do_POST = do_PUT = do_PATCH = do_DELETE = do_GET


def run(script: str, server: str = "agent.sock") -> None:
    """Run a shell script."""
    subprocess.run(["sh", "-exc", script], check=True, env={**os.environ, "LUNA_SERVER": f"unix://{WORK}/{server}"})


def start(data: str) -> "subprocess.Popen[bytes]":
    """Start an agent."""
    options = f"--name h1 --bind 10.30.255.254 --data-dir {WORK}/{data} --socket {WORK}/agent.sock --log-level error"
    agent = subprocess.Popen(["luna", "agent", *options.split()])
    while not (WORK / "agent.sock").exists():
        time.sleep(0.1)
    return agent


def stop(agent: "subprocess.Popen[bytes]", data: str) -> None:
    """Stop an agent, and store its data directory."""
    agent.terminate()
    agent.wait()
    run(f"tar czf {data}.tar.gz -C {WORK}/{data} .")


def main() -> None:
    """Make all samples."""
    os.environ.update(PATH=f"{RELEASE}/bin:{os.environ['PATH']}", HOME=str(WORK), TREES=f"{WORK}/trees")
    run(f"""mkdir {WORK} $TREES; mkdir -p ~/.ansible/collections/ansible_collections/clustervision
        cp -r {RELEASE}/ansible ~/.ansible/collections/ansible_collections/clustervision/luna
        hostname h1; ip link add head type veth peer name machine; ip address add 10.30.255.254/16 dev head
        for link in lo head machine; do ip link set $link up; done""")
    proxy = socketserver.UnixStreamServer(str(WORK / "proxy.sock"), Recorder)
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    agent = start("data")
    run("sh -x commands.sh; ansible-playbook play.yaml", "proxy.sock")
    Path("requests.json").write_text("[\n" + ",\n".join(RECORDED) + "\n]\n")
    run("""luna osimage pack compute --copy_boot; luna head invite; busybox udhcpc -i machine -nq -s /bin/true
        curl --noproxy '*' -fsSk 'https://10.30.255.254:7050/luna?step=discovery&hwdata=52:54:00:00:00:01'
        until luna node show n01 | grep boot.request; do sleep 1; done
        luna export >export.yaml; luna export -o json >export.json; luna cluster backup luna.backup""")
    paths = ["cluster", "networks", "osimages", "bmcsetups", "groups", "switches", "otherdevs", "nodes"]
    paths += [f"log/{entry['id']}" for entry in json.loads(ask("GET", "/v1/log?limit=0")[1])]
    answers = [f'"/v1/{path}": ' + ask("GET", f"/v1/{path}?secrets=true")[1].decode().strip() for path in paths]
    Path("answers.json").write_text("{\n" + ",\n".join(answers) + "\n}\n")
    stop(agent, "data")
    agent = start("data-with-snapshot")
    run("luna cluster restore luna.backup")
    stop(agent, "data-with-snapshot")


main()
