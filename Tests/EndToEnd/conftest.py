"""Options and fixtures of the end-to-end tests.

    .venv/bin/python -m pytest Tests/EndToEnd                                   # .build/release/gulpd
    .venv/bin/python -m pytest Tests/EndToEnd --server-kind etcd                # the same tests on etcd 3.5.1
    GULPD=.build/debug/gulpd .venv/bin/python -m pytest Tests/EndToEnd          # other programs: those beside that gulpd

The second form proves the tests themselves: what etcd cannot be asked is skipped there and says so.

Tests and programs run as an ordinary user, also when root starts pytest (identity.py); a test about root is marked `needs_root`.
Sites are secure clusters, unless the test is marked `open_cluster`.
"""

import contextlib
import functools
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

# The tests' children are programs; gRPC's handlers of forks, which could abort them, are for children that use gRPC.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from command_line import Client, Rivals, Running
from gateway import Gateway
from harness import ROOT, Cluster, Processes, Server, built, etcd_reference, in_venv
from hosts import HostsImpossible, make_hosts
from identity import can_reach, give_to_user, is_root, ordinary_user
from launch_harness import Site, find_programs

# It ends a test that hangs. The generated requests of test_openapi.py compute for over five minutes beside a busy core.
TEST_SECONDS = 600


def pytest_addoption(parser):
    parser.addoption("--server", default=os.environ.get("GULP_SERVER"), help="the binary under test")
    parser.addoption("--server-kind", default=os.environ.get("GULP_SERVER_KIND", "gulpd"), choices=["gulpd", "etcd"])


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    config.addinivalue_line("markers", "gulpd_only(reason): asks for what etcd does differently")
    config.addinivalue_line("markers", "needs_root(reason): runs as root, and is skipped where pytest does not")
    config.addinivalue_line("markers", "open_cluster(reason): its site has no TLS, identities or sealing")
    # No test may reach the cluster that the developer is logged in to.
    for name in ("MEGAM_ENDPOINTS", "MEGAM_GATEWAY", "MEGAM_KEY", "MEGAM_CACERT", "GULP_CREDENTIALS"):
        os.environ.pop(name, None)
    # Nor may a request for a test's server go to the developer's proxy.
    for name in ("http_proxy", "https_proxy", "no_proxy", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"):
        os.environ.pop(name, None)
    settings = os.environ["XDG_CONFIG_HOME"] = tempfile.mkdtemp(prefix="gulp-settings-")
    config.add_cleanup(lambda: shutil.rmtree(settings, ignore_errors=True))
    if is_root():
        # One folder for all that the tests leave, since $TMPDIR may be closed to the user.
        directory = tempfile.mkdtemp(prefix="gulp-tests-")
        give_to_user(directory)
        config.add_cleanup(lambda: os.environ.get("GULP_KEEP") or shutil.rmtree(directory, ignore_errors=True))
        os.environ.update(TMPDIR=directory, HOME=directory, XDG_CONFIG_HOME=f"{directory}/.config")
        tempfile.tempdir = None
        if hasattr(config, "workerinput"):
            # The folder that xdist hands to its workers belongs to root.
            config.option.basetemp = None


@functools.cache
def closed_folder(config):
    """A folder that the tests need and that their user may not enter; None for none."""
    folders = [ROOT, Path(config.getoption("--server") or built("gulpd")).parent]
    return next((folder for folder in folders if folder.exists() and not can_reach(folder)), None)


def pytest_report_header(config):
    if is_root() and closed_folder(config):
        return f"all tests run as root: no other user may enter {closed_folder(config)}"
    return None


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    """Around a test and its fixtures."""
    stays_root = item.get_closest_marker("needs_root") or closed_folder(item.config)
    with contextlib.nullcontext() if stays_root else ordinary_user():
        return (yield)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if metafunc.definition.get_closest_marker("open_cluster"):
        metafunc.parametrize("site_security", ["open"], indirect=True, ids=[pytest.HIDDEN_PARAM], scope="module")


@pytest.fixture(scope="module", autouse=True)
def site_security(request: pytest.FixtureRequest) -> Iterator[None]:
    """A module's shared processes depend on this, so they are replaced between a secure test and an open one."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Site, "is_secure", not hasattr(request, "param") and request.config.getoption("--server-kind") == "gulpd")
        yield


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    # A file's open tests come last, so that its shared site is replaced only once.
    items.sort(key=lambda item: (item.path, item.get_closest_marker("open_cluster") is not None))
    for item in items:
        mark = item.get_closest_marker("needs_root")
        if mark and not is_root():
            item.add_marker(pytest.mark.skip(reason=f"needs root: {mark.args[0]}"))
    if config.getoption("--server-kind") == "etcd":
        for item in items:
            mark = item.get_closest_marker("gulpd_only")
            if mark:
                item.add_marker(pytest.mark.skip(reason=f"not for etcd: {mark.args[0]}"))


@pytest.fixture(scope="session")
def server(request):
    """The server under test."""
    kind = request.config.getoption("--server-kind")
    binary = request.config.getoption("--server") or (in_venv("etcd") if kind == "etcd" else built("gulpd"))
    assert os.access(binary, os.X_OK), f"no server at {binary}; build it with: make release"
    return Server(os.path.abspath(binary), kind)


@pytest.fixture(scope="session")
def reference():
    return etcd_reference()


@pytest.fixture(scope="session")
def gulpctl():
    return built("gulpctl")


@pytest.fixture(scope="session")
def programs(server):
    """The programs of launches that belong to the server."""
    return find_programs(server)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    """A failed test shows the ends of the logs of its members."""
    report = yield
    if report.failed:
        for name in ("processes", "module_processes"):
            processes = getattr(item, "funcargs", {}).get(name)
            if processes is not None:
                report.sections.append(("logs", processes.tails()))
    return report


@pytest.fixture(autouse=True)
def time_limit(request):
    """No test runs longer than TEST_SECONDS, whatever it waits for."""

    def too_long(*_):
        raise TimeoutError(f"the test ran longer than {TEST_SECONDS} s")

    before = signal.signal(signal.SIGALRM, too_long)
    signal.alarm(TEST_SECONDS)
    yield
    signal.alarm(0)
    signal.signal(signal.SIGALRM, before)


def own_processes():
    """A directory of its own under $TMPDIR, removed with all its processes at the end."""
    directory = Path(tempfile.mkdtemp(prefix="gulp-e2e-"))
    # Programs that a test of root's starts may belong to others.
    directory.chmod(0o755)
    processes = Processes(directory)
    try:
        yield processes
    finally:
        processes.end_all()
        if not os.environ.get("GULP_KEEP"):
            shutil.rmtree(directory, ignore_errors=True)


@pytest.fixture
def processes():
    yield from own_processes()


@pytest.fixture(scope="module")
def module_processes(site_security):
    yield from own_processes()


@pytest.fixture
def hosts(request, processes):
    """Three hosts, or as many as an indirect parameter says."""
    try:
        made = make_hosts(processes, getattr(request, "param", 3))
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    yield made
    for host in made:
        host.end()


@pytest.fixture
def make_cluster(server, processes):
    """Makes clusters of the server under test: make_cluster(size=3, flags=[…])."""
    made = []

    def make(size=3, **options):
        cluster = Cluster(options.pop("server", server), processes, size, **options)
        made.append(cluster)
        return cluster

    yield make
    for cluster in made:
        cluster.close()


@pytest.fixture
def three(make_cluster):
    """Three members that serve."""
    return make_cluster(3).start()


@pytest.fixture(scope="module")
def rivals(server, gulpctl, module_processes):
    """Three members, and gulpctl and etcdctl that are both to ask them."""
    cluster = Cluster(server, module_processes, 3, directory="rivals", token="rivals").start()

    class Whole:
        endpoint = cluster.endpoints

    yield cluster, Rivals(Client(gulpctl, Whole), Client(in_venv("etcdctl"), Whole))
    cluster.close()


@pytest.fixture
def start(processes):
    """start(client, arguments…): a gulpctl or etcdctl that goes on, and what it has printed."""

    def start(client, *arguments):
        started = Running(client, arguments)
        processes.running.append(started.process)
        return started

    return start


@pytest.fixture
def make_pair(server, reference, processes):
    """Makes the gateways of two clusters of one, with nothing in them: the server under test, and etcd 3.5.1."""
    clusters = []

    def make(*flags):
        for kind, name in ((server, "ours"), (reference, "theirs")):
            cluster = Cluster(kind, processes, size=1, directory=name, token=name, flags=flags)
            cluster.members[0].name = name
            cluster.members[0].cluster = cluster.initial_cluster.replace("m1=", f"{name}=")
            clusters.append(cluster.start())
        return [Gateway(cluster.members[0]) for cluster in clusters[-2:]]

    yield make
    for cluster in clusters:
        cluster.close()


@pytest.fixture
def pair(make_pair):
    return make_pair()
