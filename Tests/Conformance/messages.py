"""The API's messages and methods, made from Sources/Networking/EtcdAPI/Protos by protoc.

etcd3 brings generated messages too, but older ones that lack fields; these live in a pool of their own beside them.
"""

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

# Messages are encoded by recursion, and some cases nest them deeply.
sys.setrecursionlimit(20_000)

PROTOS = Path(__file__).resolve().parents[2] / "Sources/Networking/EtcdAPI/Protos"


@dataclass(frozen=True)
class Method:
    """One RPC: its path, its messages' classes."""

    name: str
    path: str
    request: type
    response: type


def _load():
    arguments = ["protoc", f"-I{PROTOS}", "--include_imports", "--descriptor_set_out=/dev/stdout", "rpc.proto"]
    compiled = subprocess.run(arguments, check=True, capture_output=True, timeout=60).stdout
    files = descriptor_pb2.FileDescriptorSet.FromString(compiled).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.AddSerializedFile(file.SerializeToString())
    factory = message_factory.MessageFactory(pool)
    messages, methods = {}, {}
    for file in files:
        for message in file.message_type:
            messages[message.name] = factory.GetPrototype(pool.FindMessageTypeByName(f"{file.package}.{message.name}"))
    for file in files:
        for service in file.service:
            for method in service.method:
                methods[method.name] = Method(
                    method.name,
                    f"/{file.package}.{service.name}/{method.name}",
                    messages[method.input_type.rpartition(".")[2]],
                    messages[method.output_type.rpartition(".")[2]],
                )
    return SimpleNamespace(**messages), methods


# `pb.RangeRequest(key=b"a")`, `METHODS["Range"].path`
pb, METHODS = _load()
