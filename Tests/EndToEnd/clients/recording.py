"""Notes which of a client library's public methods a script calls, and what came back.

The scripts beside this file use one library each as its users do: `python use_x.py HOST:PORT`, with a fresh member there. They
assert what every call returns. They also pass the server's unprocessed answers through `raw`, so that the test can compare a server with
etcd. At the end the script prints both as JSON.
"""

import enum
import functools
import inspect
import json
import re
import sys
import types

NATIVE = (types.BuiltinFunctionType, types.MethodDescriptorType, types.ClassMethodDescriptorType)
METHODS = (types.FunctionType, staticmethod, classmethod, property, *NATIVE)


class Recording:
    """Records a script's calls of `package`. `later` names the public methods that it does not call, and why."""

    def __init__(self, package, later=()):
        self.package = package
        self.later = dict(later)
        self.called = set()
        self.answers = []
        self.script = sys.modules["__main__"].__file__
        self.offered = dict(self._offered())
        for name, (owner, attribute) in self.offered.items():
            self._listen(name, owner, attribute)
        if any(isinstance(inspect.getattr_static(*place), NATIVE) for place in self.offered.values()):
            sys.setprofile(self._native_call)

    def _offered(self):
        """Every public function and method that the package's top level offers, and where it sits."""
        names = getattr(self.package, "__all__", None) or vars(self.package)
        for name in names:
            thing = getattr(self.package, name)
            if name.startswith("_") or inspect.ismodule(thing):
                continue
            if not inspect.isclass(thing):
                if callable(thing):
                    yield name, (self.package, name)
            elif not issubclass(thing, (BaseException, enum.Enum)):
                for base in thing.__mro__:
                    if base.__module__.partition(".")[0] in (self.package.__name__, "builtins") and base is not object:
                        for attribute, value in vars(base).items():
                            if not attribute.startswith("_") and isinstance(value, METHODS):
                                yield f"{name}.{attribute}", (base, attribute)

    def _listen(self, name, owner, attribute):
        """Notes calls from the script, and not those that the library makes of itself."""
        value = inspect.getattr_static(owner, attribute)

        def noting(function):
            @functools.wraps(function)
            def noted(*args, **kwargs):
                if sys._getframe(1).f_code.co_filename == self.script:
                    self.called.add(name)
                return function(*args, **kwargs)

            return noted

        if isinstance(value, NATIVE):
            return  # its class cannot be changed: see `_native_call`
        if isinstance(value, property):
            setattr(owner, attribute, property(noting(value.fget), value.fset))
        elif isinstance(value, (staticmethod, classmethod)):
            setattr(owner, attribute, type(value)(noting(value.__func__)))
        else:
            setattr(owner, attribute, noting(value))

    def _native_call(self, frame, event, function):
        if event == "c_call" and frame.f_code.co_filename == self.script:
            owner = getattr(function, "__self__", None)
            if owner is None or inspect.ismodule(owner):
                self.called.add(function.__name__)
            else:
                owner = owner if inspect.isclass(owner) else type(owner)
                self.called.add(f"{owner.__name__}.{function.__name__}")

    def raw(self, answer):
        """The answer itself; it must be the same from every server."""
        self.answers.append(f"line {sys._getframe(1).f_lineno}: {describe(answer)}")
        return answer

    def print(self):
        sys.setprofile(None)
        missing = sorted(self.offered.keys() - self.called - self.later.keys())
        stale = sorted(self.later.keys() - self.offered.keys() | self.later.keys() & self.called)
        json.dump({"answers": self.answers, "missing": missing, "stale": stale}, sys.stdout)


def describe(value):
    """Everything that a value shows, but for what is a server's own: terms, and times that run."""
    if hasattr(value, "DESCRIPTOR"):
        text = f"{type(value).__name__}({' '.join(str(value).split())})"
    elif isinstance(value, (bytes, str, int, float, bool, type(None))):
        text = repr(value)
    elif isinstance(value, dict):
        text = "{" + ", ".join(f"{key}: {describe(item)}" for key, item in sorted(value.items())) + "}"
    elif isinstance(value, (list, tuple)) or hasattr(value, "__getitem__") and not hasattr(value, "__dict__"):
        text = "[" + ", ".join(map(describe, value)) + "]"
    else:
        # A private field is shown if it is the server's message.
        fields = getattr(value, "__slots__", None) or [
            name for name, field in vars(value).items() if not name.startswith("_") or hasattr(field, "DESCRIPTOR")
        ]
        text = f"{type(value).__name__}({', '.join(f'{name}={describe(getattr(value, name))}' for name in fields)})"
    return re.sub(r"(raft_?[tT]erm'?[:=] ?'?)\d+", r"\1N", text)


def begin(package, later=()):
    """The recording and the member's host and port, from the command line."""
    host, port = sys.argv[1].split(":")
    return Recording(package, later), host, int(port)


def fails(error, call, *args, **kwargs):
    """The error that a call must raise."""
    try:
        answer = call(*args, **kwargs)
    except error as raised:
        return raised
    raise AssertionError(f"{call} returned {answer!r} instead of raising {error}")
