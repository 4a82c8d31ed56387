"""Runs one of OpenStack's real services on loopback, with SQLite and without a message broker: openstack_service.py NAME PORT.

openstack_lab.py starts it in a folder that holds NAME.conf, with Debian's unpacked packages on the path. Nova's hypervisor is its own
fake driver, and Neutron binds ports to no switch, so nothing boots.
"""

import eventlet

eventlet.monkey_patch()

import importlib
import os
import subprocess
import sys
from collections.abc import Callable

import eventlet.wsgi
from oslo_config import cfg

NAME, PORT = sys.argv[1], int(sys.argv[2])
CONFIGURATION = os.path.abspath(f"{NAME}.conf")


def manage(module: str, *commands: str) -> None:
    for command in commands:
        main = f"import sys, {module} as m; sys.exit(m.main())"
        subprocess.run([sys.executable, "-c", main, "--config-file", CONFIGURATION, *command.split()], check=True)


def with_tokens(application: Callable) -> Callable:
    """Puts Keystone's check of tokens before an API."""
    from keystonemiddleware import auth_token

    return auth_token.AuthProtocol(application, {})


def keystone() -> Callable:
    owner = f"--keystone-user {os.getuid()} --keystone-group {os.getgid()}"
    url = f"http://127.0.0.1:{PORT}/v3"
    bootstrap = f"bootstrap --bootstrap-password admin --bootstrap-region-id One --bootstrap-public-url {url} --bootstrap-internal-url {url}"
    manage("keystone.cmd.manage", "db_sync", f"fernet_setup {owner}", bootstrap)
    from keystone.server.flask import core

    return core.initialize_application("public", config_files=[CONFIGURATION])


def placement() -> Callable:
    from placement import wsgi

    os.environ["OS_PLACEMENT_CONFIG_DIR"] = os.getcwd()
    return wsgi.init_application()


def glance() -> Callable:
    import glance_store
    import paste.urlmap
    from glance.api.middleware import context
    from glance.api.v2 import router
    from glance.api.versions import create_resource
    from glance.db.sqlalchemy import api, models

    cfg.CONF([], project="glance", default_config_files=[CONFIGURATION])
    importlib.import_module("glance.async_").set_threadpool_model("eventlet")
    models.register_models(api.get_engine())
    glance_store.register_opts(cfg.CONF)
    glance_store.create_stores(cfg.CONF)
    routes = paste.urlmap.URLMap()
    routes["/"] = create_resource(None)
    routes["/v2"] = with_tokens(context.ContextMiddleware(router.API.factory({})))
    return routes


def neutron() -> Callable:
    import paste.urlmap
    from neutron import auth
    from neutron.api import extensions
    from neutron.common import config
    from neutron.db.migration.models import head
    from neutron.pecan_wsgi import app
    from neutron.plugins.ml2 import managers
    from neutron_lib.db import api

    def bind(_: object, context: object) -> None:
        context._binding.vif_type = "bridge"

    managers.MechanismManager.bind_port = bind
    config.register_common_config_options()
    config.init([], default_config_files=[CONFIGURATION])
    config.setup_logging()
    head.get_metadata().create_all(api.CONTEXT_WRITER.get_engine())
    routes = paste.urlmap.URLMap()
    routes["/"] = app.versions_factory({})
    core = app.v2_factory({})
    routes["/v2.0"] = with_tokens(auth.NeutronKeystoneContext(extensions.plugin_aware_extension_middleware_factory({})(core)))
    return routes


def nova() -> Callable:
    """The API, the conductor, the scheduler and one host share this process, since their messages stay in memory."""
    database = f"sqlite:///{os.getcwd()}/nova"
    cells = [f"cell_v2 map_cell0 --database_connection {database}0.db", "cell_v2 create_cell --name one"]
    manage("nova.cmd.manage", "api_db sync", *cells, "db sync")
    import paste.urlmap
    from nova import config, context, objects, service
    from oslo_log import log

    config.parse_args(["nova"], default_config_files=[CONFIGURATION])
    log.setup(cfg.CONF, "nova")
    objects.register_all()
    from nova.api import auth, openstack
    from nova.api.openstack import compute
    from nova.objects import host_mapping

    for topic in ("conductor", "scheduler", "compute"):
        service.Service.create(binary=f"nova-{topic}", topic=topic).start()
    host_mapping.discover_hosts(context.get_admin_context())
    routes = paste.urlmap.URLMap()
    routes["/v2.1"] = openstack.FaultWrapper(with_tokens(auth.NovaKeystoneContext(compute.APIRouterV21())))
    return routes


del sys.argv[1:]
application = {service.__name__: service for service in (keystone, placement, glance, neutron, nova)}[NAME]()
# SQLite has one writer, so the requests take turns.
turn = eventlet.semaphore.Semaphore()


def in_turn(environment: dict, start_response: Callable) -> object:
    with turn:
        return application(environment, start_response)


eventlet.wsgi.server(eventlet.listen(("127.0.0.1", PORT)), in_turn)
