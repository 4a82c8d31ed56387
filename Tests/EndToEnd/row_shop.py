"""The smallest application with a database: two containers of busybox, of which `web` asks `db` for a row at each visit."""

from typing import Any

SITE = "shop.test"
ROW = "Ada has ordered a lamp"
PAGE = f"Orders: {ROW}\n"
PORT = 8000
IMAGE = "localhost/busybox"


def components(lookup: tuple[str, str] | None = None) -> dict[str, dict[str, Any]]:
    """With `lookup`, the page also needs the node's resolver to give this name that address."""
    resolve = f"timeout 3 nslookup -type=a {lookup[0]} | grep -qF {lookup[1]} && " if lookup else ""
    fetch = f'{resolve}printf "Orders: " && timeout 3 wget -Y off -qO- http://db:{PORT}/row'
    program = f"#!/bin/sh\nexport PATH=/bin\necho Content-Type: text/plain\necho\n{fetch}\n"

    def serving(prepare: str, **fields: Any) -> dict[str, Any]:
        script = f"mkdir -p /tmp/pages/cgi-bin; cd /tmp/pages; {prepare}; exec httpd -f -p {PORT}"
        usual = {"image": IMAGE, "pull": "never", "network": "bridge", "networks": ["back"], "ready-after": "100ms", "stop-signal": "SIGKILL"}
        return usual | {"command": ["/bin/sh", "-ec", script]} | fields

    install = f"printf %s '{program}' >cgi-bin/index.cgi; chmod +x cgi-bin/index.cgi"
    return {
        "web": serving(install, ports={"http": {"inside": PORT}}, routes=[{"host": SITE, "tls": "off"}]),
        "db": serving(f"echo {ROW} >row", expose=[PORT]),
    }


def visit(address: str) -> list[str]:
    """The command that prints the page of the door at this address."""
    return ["curl", "--noproxy", "*", "--silent", "--max-time", "4", "--header", f"Host: {SITE}", f"http://{address}/"]
