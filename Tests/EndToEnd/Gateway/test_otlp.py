"""megam-analytics' export by OTLP/HTTP, to a receiver that decodes with OpenTelemetry's own package, and to VictoriaMetrics."""

import gzip
import json
import os
import ssl
import subprocess
import threading
import time
from collections.abc import Iterable
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest
from analytics_harness import Printer, figure
from certificates import Authority, Identity
from harness import Processes, Server, clean_environment, free_ports
from launch_harness import Programs, running_site
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest, ExportLogsServiceResponse
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.logs.v1.logs_pb2 import SEVERITY_NUMBER_ERROR
from platform_harness import Client, Platform, Service, program
from waiting import Complaint, wait_until

VICTORIA = Path(__file__).parents[3] / ".build-victoria/usr/bin/victoria-metrics"
TOKEN = "Bearer s3cr3t-t0ken"


@pytest.fixture(autouse=True)
def environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """Hides the developer's own settings. A timeout on a busy machine would send lines twice."""
    for name in [name for name in os.environ if name.startswith("OTEL_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "120000")


def attributes(pairs: Iterable[Any]) -> dict[str, str]:
    return {pair.key: pair.value.string_value for pair in pairs}


class Receiver:
    """Demands TLS and a token, takes at most 64 KiB, and rejects the line `unwanted` by a partial success."""

    def __init__(self, identity: Identity) -> None:
        (self.port,) = free_ports(1)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(identity.cert, identity.key)
        # Each entry is a resource's attributes and a record.
        self.lines: list[tuple[dict[str, str], Any]] = []
        self.metrics: list[tuple[dict[str, str], Any]] = []
        self.encodings: set[str | None] = set()

    def texts(self) -> list[str]:
        return [record.body.string_value for _, record in self.lines]

    def answer(self, path: str, headers: Any, body: bytes) -> tuple[int, bytes]:
        if headers["Authorization"] != TOKEN or headers["Content-Type"] != "application/x-protobuf":
            return 401, b""
        self.encodings.add(headers["Content-Encoding"])
        body = gzip.decompress(body) if headers["Content-Encoding"] == "gzip" else body
        if len(body) > 65536:
            return 413, b""
        if path == "/otlp/v1/metrics":
            for group in ExportMetricsServiceRequest.FromString(body).resource_metrics:
                self.metrics += [(attributes(group.resource.attributes), metric) for metric in group.scope_metrics[0].metrics]
            return 200, b""
        response = ExportLogsServiceResponse()
        for group in ExportLogsServiceRequest.FromString(body).resource_logs:
            for record in group.scope_logs[0].log_records:
                if record.body.string_value == "unwanted":
                    response.partial_success.rejected_log_records += 1
                    response.partial_success.error_message = f"no room for {TOKEN}"
                else:
                    self.lines.append((attributes(group.resource.attributes), record))
        return 200, response.SerializeToString()

    def __enter__(self) -> None:
        answer = self.answer

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                status, body = answer(self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response(status)
                self.send_header("Content-Type", "application/x-protobuf")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        self.server = HTTPServer(("127.0.0.1", self.port), Handler)
        self.server.socket = self.context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=[0.05], daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.server.shutdown()
        self.server.server_close()


def wait_figure(analytics: Service, name: str, value: int) -> None:
    wait_until(lambda: (now := figure(analytics, name + '{signal="logs"}')) == value or Complaint(f"it is {now}"), f"{name} to be {value}")


@pytest.mark.long("features")
def test_the_export_loses_nothing_while_either_side_is_down(server: Server, programs: Programs, processes: Processes) -> None:
    identity, headers = Authority(processes.directory / "authority").issue("receiver"), processes.directory / "headers"
    receiver = Receiver(identity)
    headers.write_text("Authorization: Bearer expired\n")
    flags = ["--otlp-endpoint", f"https://127.0.0.1:{receiver.port}/otlp", "--otlp-cacert", identity.ca, "--otlp-headers-file", headers]
    with (
        running_site(server, programs, processes, agents=1, engines=1, lease=30) as site,
        Platform(site, analytics=True, analytics_flags=flags) as platform,
    ):
        analytics, printer = platform.analytics, Printer(site)

        def wait_status(words: str) -> None:
            def detail() -> str:
                return platform.admin.ok("GET", "/v2/health")["parts"]["analytics"].get("detail", "none")

            wait_until(lambda: words in (text := detail()) or Complaint(text), f"the status to say {words}")

        with receiver:
            name = site.launch("shop", printer.component, inputs={"password": "hunter22"})
            printer.print(["ERROR login with hunter22", "nul\0and\udcffbytes"])
            wait_status("logs: the receiver answers HTTP 401")
            headers.write_text(f"Authorization: {TOKEN}\n")
            wait_figure(analytics, "otlp_sent_total", 2)
            wait_figure(analytics, "otlp_waiting", 0)
        first = ["ERROR login with (secret)", "nul\ufffdand\ufffdbytes"]
        assert receiver.texts() == first
        resource, record = receiver.lines[0]
        kept = platform.admin.items("/v2/search/logs", text="login")[0]
        assert resource == {
            "service.namespace": name, "service.name": "web", "service.instance.id": f"{name}.web.0@n1", "host.name": "n1",
            "megam.organisation": "default", "megam.launch": str(kept["launch"]),
        }  # fmt: skip
        assert (record.time_unix_nano, record.severity_number) == (int(kept["id"]), SEVERITY_NUMBER_ERROR)
        assert attributes(record.attributes) == {"log.record.uid": kept["id"], "log.iostream": "stdout"}

        lines = [f"line {number} {'x' * 100}" for number in range(2000)]
        printer.print(lines[:1000])
        wait_status("logs: requests get no answer; 1000 lines wait")
        assert Client(analytics.url).get("/health").ok
        analytics.kill()
        printer.print([*lines[1000:], "unwanted"])
        with receiver:
            analytics.start()
            wait_status("1 lines were refused")
            wait_figure(analytics, "otlp_waiting", 0)
            assert receiver.texts() == first + lines

            def memory() -> list[Any]:
                return [metric for _, metric in receiver.metrics if metric.name == "megam.instance.memory"]

            wait_until(lambda: memory(), "a sample")
        (point,) = memory()[0].gauge.data_points
        assert memory()[0].unit == "By" and point.as_double > 0 and point.start_time_unix_nano < point.time_unix_nano
        assert abs(point.time_unix_nano - record.time_unix_nano) < 600e9 and "gzip" in receiver.encodings
        log = analytics.log_text()
        assert "no room for (secret)" in log and "s3cr3t" not in log

    done = subprocess.run(
        [program("megam-analytics"), "--otlp-signals", "logs"], capture_output=True, text=True, timeout=60,
        env=clean_environment(OTEL_EXPORTER_OTLP_LOGS_ENDPOINT=f"127.0.0.1:{receiver.port}"),
    )  # fmt: skip
    assert done.returncode == 2 and "OTEL_EXPORTER_OTLP_LOGS_ENDPOINT: write a URL" in done.stderr


class VictoriaMetrics(Service):
    def argv(self) -> list[Any]:
        return [VICTORIA, f"-httpListenAddr=127.0.0.1:{self.port}", "-storageDataPath=victoria", "-opentelemetry.usePrometheusNaming"]

    def series(self, name: str) -> list[dict[str, Any]]:
        with Client(self.url) as client:
            client.get("/internal/force_flush")
            return [json.loads(line) for line in client.get("/api/v1/export", params={"match[]": name}).iter_lines()]


@pytest.mark.long("gateway")
def test_victoria_metrics_gets_the_samples_of_its_absence(server: Server, programs: Programs, processes: Processes) -> None:
    if not VICTORIA.exists():
        pytest.fail(f"{VICTORIA} is missing; make test-long installs it")
    victoria = VictoriaMetrics(processes, "victoria-metrics")
    flags = ["--otlp-endpoint", f"{victoria.url}/opentelemetry", "--otlp-signals", "metrics"]
    with (
        running_site(server, programs, processes, agents=1, engines=1, lease=30) as site,
        Platform(site, analytics=True, analytics_flags=flags) as platform,
    ):
        name = site.launch("shop", Printer(site).component)
        wait_until(lambda: figure(platform.analytics, 'otlp_lag_seconds{signal="metrics"}') >= 65, "a minute of samples to wait", seconds=240)
        platform.analytics.kill()
        restart = time.time()
        victoria.start()
        platform.analytics.start()
        wait_until(lambda: victoria.series("megam_instance_memory_bytes"), "the samples")
        (series,) = victoria.series("megam_instance_memory_bytes")
        assert series["metric"]["service_namespace"] == name and series["metric"]["host_name"] == "n1"
        assert min(series["timestamps"]) / 1000 < restart and min(series["values"]) > 0
        assert victoria.series("megam_node_memory_free_bytes")
        assert figure(platform.analytics, 'otlp_refused_total{signal="metrics"}') == 0
