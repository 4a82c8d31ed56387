"""An OpenStack on loopback: Debian's Keystone, Glance, Neutron, Placement and Nova, with one project that has a routed network."""

import contextlib
import platform
import socket
import sqlite3
from typing import Any

import requests
from harness import ROOT, Processes, free_ports
from waiting import wait_until

PACKAGES = ROOT / ".build-clouds/openstack"
SERVICES = {"keystone": "identity", "placement": "placement", "glance": "image", "neutron": "network", "nova": "compute"}
VERSIONS = {"keystone": "/v3", "placement": "", "glance": "/v2", "neutron": "/v2.0", "nova": "/v2.1"}
PASSWORD = '007 "quoted" é'
START_SECONDS = 900


class OpenStackLab:
    """The user `ada` is a plain member of the project `shop`. `call` acts as the cloud's admin."""

    def __init__(self, processes: Processes) -> None:
        self.processes = processes
        self.folder = processes.directory / "openstack"
        self.folder.mkdir()
        # With a write-ahead log a reader does not block the writer.
        for name in [*SERVICES, "nova-api", "nova0"]:
            with contextlib.closing(sqlite3.connect(self.folder / f"{name}.db")) as database:
                database.execute("pragma journal_mode = wal")
        self.ports = dict(zip(SERVICES, free_ports(len(SERVICES))))
        self.auth_url = self.url("keystone")
        self._start("keystone")
        self.admin = self.token("admin", "admin", "admin")
        for name, kind in list(SERVICES.items())[1:]:
            service = self.make("keystone", "service", type=kind, name=name)
            url = self.url(name) + ("/v2.1" if name == "nova" else "")
            for interface in ("public", "internal"):
                self.make("keystone", "endpoint", service_id=service, interface=interface, region_id="One", url=url)
        self._start("placement", "glance", "neutron")
        self._start("nova")
        self._furnish()

    def url(self, service: str) -> str:
        return f"http://127.0.0.1:{self.ports[service]}"

    def token(self, user: str, password: str, project: str) -> str:
        domain = {"id": "default"}
        identity = {"methods": ["password"], "password": {"user": {"name": user, "domain": domain, "password": password}}}
        body = {"auth": {"identity": identity, "scope": {"project": {"name": project, "domain": domain}}}}
        return requests.post(f"{self.auth_url}/v3/auth/tokens", json=body, timeout=120).headers["X-Subject-Token"]

    def call(self, method: str, service: str, path: str, body: object = None, token: str | None = None) -> Any:
        headers = {"X-Auth-Token": token or self.admin, "OpenStack-API-Version": "compute 2.52"}
        content: dict[str, Any] = {"json": body}
        if isinstance(body, bytes):
            content, headers["Content-Type"] = {"data": body}, "application/octet-stream"
        answer = requests.request(method, f"{self.url(service)}{VERSIONS[service]}/{path}", headers=headers, timeout=120, **content)
        assert answer.ok, f"{method} {path}: {answer.status_code} {answer.text}"
        return answer.json() if answer.content else None

    def make(self, service: str, noun: str, token: str | None = None, **fields: object) -> str:
        return self.call("POST", service, noun.replace("_", "-") + "s", {noun: fields}, token)[noun]["id"]

    def members(self, service: str, collection: str) -> list[dict]:
        """Returns the project's members of a collection, from all pages."""
        found: list[dict] = []
        while True:
            marker = f"?marker={found[-1]['id']}" if found else ""
            page = self.call("GET", service, collection + marker, token=self.member)[collection.replace("-", "_")]
            if not page:
                return found
            found += page

    def server_groups(self) -> list[dict]:
        found: list[dict] = []
        while page := self.call("GET", "nova", f"os-server-groups?offset={len(found)}", token=self.member)["server_groups"]:
            found += page
        return found

    def image(self, name: str, **properties: str) -> str:
        fields = {"name": name, "disk_format": "raw", "container_format": "bare", "visibility": "public"}
        image = self.call("POST", "glance", "images", fields | properties)["id"]
        self.call("PUT", "glance", f"images/{image}/file", bytes(4096))
        return image

    def _furnish(self) -> None:
        self.project = self.make("keystone", "project", name="shop", domain_id="default")
        self.user = self.make("keystone", "user", name="ada", password=PASSWORD, domain_id="default")
        role = self.call("GET", "keystone", "roles?name=member")["roles"][0]["id"]
        self.call("PUT", "keystone", f"projects/{self.project}/users/{self.user}/roles/{role}")
        self.member = self.token("ada", PASSWORD, "shop")
        for name, cores, mebibytes in (("small", 1, 1024), ("medium", 2, 4096), ("huge", 1, 50_000)):
            self.make("nova", "flavor", name=name, vcpus=cores, ram=mebibytes, disk=10)
        self.debian = self.image("Debian 12 (bookworm)", os_distro="debian", os_version="12")
        for name in ("Debian 11", "Debian 12 with Docker", "debian-12-genericcloud-arm64"):
            self.image(name)
        outside = self.make("neutron", "network", name="outside", **{"router:external": True})
        self.make("neutron", "subnet", network_id=outside, ip_version=4, cidr="203.0.113.0/24", enable_dhcp=False)
        self.network = self.make("neutron", "network", self.member, name="inside")
        subnet = self.make("neutron", "subnet", self.member, network_id=self.network, ip_version=4, cidr="192.0.2.0/24")
        router = self.make("neutron", "router", self.member, external_gateway_info={"network_id": outside})
        self.call("PUT", "neutron", f"routers/{router}/add_router_interface", {"subnet_id": subnet}, self.member)

    def _start(self, *names: str) -> None:
        libraries = ":".join(f"{PACKAGES}/usr/lib/{platform.machine()}-linux-gnu/{folder}" for folder in ("", "blas", "lapack"))
        environment = {
            "PATH": "/usr/bin:/bin", "HOME": str(self.folder), "LD_LIBRARY_PATH": libraries, "EVENTLET_NO_GREENDNS": "yes",
            "PYTHONPATH": f"{PACKAGES}/usr/lib/python3/dist-packages", "PYTHONPYCACHEPREFIX": str(self.folder / "compiled"),
        }
        started = {}
        for name in names:
            (self.folder / f"{name}.conf").write_text(self._configuration(name))
            argv = ["/usr/bin/python3", "-P", ROOT / "Tests/EndToEnd/openstack_service.py", name, self.ports[name]]
            started[name] = self.processes.start(argv, name, env=environment, cwd=self.folder)
        for name, process in started.items():

            def listens() -> bool:
                assert process.poll() is None, f"{name} has ended:\n{self.processes.tails()}"
                with socket.socket() as probe:
                    return probe.connect_ex(("127.0.0.1", self.ports[name])) == 0

            wait_until(listens, f"{name} listens", seconds=START_SECONDS)

    def _configuration(self, name: str) -> str:
        login = {
            "auth_type": "password", "auth_url": f"{self.auth_url}/v3", "username": "admin", "password": "admin", "project_name": "admin",
            "user_domain_id": "default", "project_domain_id": "default",
        }
        database = {"connection": f"sqlite:///{self.folder}/{name}.db", "sqlite_synchronous": False}
        common = {
            "DEFAULT": {"transport_url": "fake:/", "state_path": self.folder, "use_stderr": True, "host": "lab"},
            "database": database, "oslo_concurrency": {"lock_path": self.folder},
            "keystone_authtoken": login | {"www_authenticate_uri": self.auth_url},
        }
        own = {
            "keystone": {
                "fernet_tokens": {"key_repository": self.folder / "keys"}, "fernet_receipts": {"key_repository": self.folder / "keys"},
                "identity": {"password_hash_rounds": 4}, "cache": {"backend": "oslo_cache.dict"},
            },
            "placement": {"placement_database": database | {"sync_on_startup": True}},
            # Pages of two members make every list follow its markers.
            "glance": {"DEFAULT": {"api_limit_max": 2}, "glance_store": {"filesystem_store_datadir": self.folder / "images"}},
            "neutron": {
                "DEFAULT": {
                    "core_plugin": "ml2", "service_plugins": "router", "pagination_max_limit": 2, "dhcp_agent_notification": False,
                    "notify_nova_on_port_status_changes": False, "notify_nova_on_port_data_changes": False,
                },
                "ml2": {"type_drivers": "local", "extension_drivers": "port_security"},
            },
            "nova": {
                "DEFAULT": {"compute_driver": "fake.MediumFakeDriver", "my_ip": "127.0.0.1", "service_down_time": 3600},
                "api_database": {"connection": f"sqlite:///{self.folder}/nova-api.db", "sqlite_synchronous": False},
                "api": {"max_limit": 2}, "quota": {"ram": -1}, "placement": login, "neutron": login,
            },
        }[name]
        sections = {section: common.get(section, {}) | own.get(section, {}) for section in common | own}
        return "".join(f"[{section}]\n" + "".join(f"{k} = {v}\n" for k, v in fields.items()) for section, fields in sections.items())
