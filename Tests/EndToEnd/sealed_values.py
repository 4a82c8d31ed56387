"""Opens the sealed values of a secure cluster, for tests that read the platform's records from the store.

It shares no code with the product, so it also pins the format: what one release has sealed, the next must open.
"""

import ctypes
import ctypes.util
import hmac
import json
import os
import re
from pathlib import Path

MARK = b"\0sealed:"
GET_TAG, SET_TAG = 0x10, 0x11
SCOPES = [
    (r"/megam/agents/([^/]*)/(?:assignments|preflights|certificates)/.*", "node"),
    (r"/megam/reports/([^/]*)/.*", "node"),
    (r"/megam/assemblies/([^/]*)/events/.*", "events"),
    (r"/megam/assemblies/([^/]*)/.*", "assembly"),
    (r"/megam/(?:deployments|deployment-orders|deployment-logs|waiting-settings|git-sources|git-statuses)/[^/]*/([^/]*).*", "assembly"),
    (r"/megam/secrets/([^/]*)/(.*)", "secret"),
    (r"/app/([^/]*)/secrets/(.*)", "secret"),
    (r"/app/([^/]*)/lifecycle/.*", "lifecycle"),
    (r"/megam/requests/.*", "requests"),
    (r"/megam/incidents/(?:records|outbox)/.*", "requests"),
    (r"/megam/incidents/channels/.*", "cloud"),
    (r"/megam/analytics/.*", "analytics"),
    (r"/megam/cloud/(?:credentials|clusters)/.*", "cloud"),
    (r"/megam/(?:registries|git-logins)/.*", "cloud"),
    (r"/megam/upkeep/recovery", "cloud"),
    (r"/megam/hosts/keys/.*", "certificates"),
    (r"/camp/.*", "plans"),
    (r"(?:catalogue|signing key|upload) .*", "catalogue"),
]


def derived(key: bytes, purpose: str) -> bytes:
    return hmac.digest(key, purpose.encode() + b"\1", "sha256")


def sealing_keys(data_directory: Path | str) -> list[bytes]:
    """Returns the sealing keys in a voter's data directory, the current one last."""
    keyring = json.loads((Path(data_directory) / "trust" / "machine.json").read_text())["keyring"]
    return [bytes.fromhex(text) for text in [*keyring["formerSealingKeys"], keyring["sealingKey"]]]


def key_id(key: bytes) -> str:
    return derived(key, "id")[:8].hex()


def sealed_by(value: bytes) -> str | None:
    """Returns the id of the key that has sealed a value; None for a plain one."""
    return value[len(MARK) : len(MARK) + 16].decode() if value.startswith(MARK) else None


def unseal(key: bytes | str, value: bytes, keys: list[bytes]) -> bytes:
    """Returns the plain value of a key of the store. A value that is not sealed comes back as it is."""
    if sealed_by(value) is None:
        return value
    return decrypt(*parts(key.decode() if isinstance(key, bytes) else key, value, keys))


def reseal(key: str, value: bytes, plain: bytes, keys: list[bytes]) -> bytes:
    """Returns another plain value for a key of the store, sealed as its present value is."""
    if sealed_by(value) is None:
        return plain
    secret, body, context = parts(key, value, keys)
    return value.removesuffix(body) + encrypt(secret, plain, context)


def parts(name: str, value: bytes, keys: list[bytes]) -> tuple[bytes, bytes, bytes]:
    """Returns the cipher's key for a sealed value, its body, and the context that its tag covers."""
    kind, scope = next((kind, "/".join(found.groups())) for text, kind in SCOPES if (found := re.fullmatch(text, name)))
    root = next(each for each in keys if key_id(each) == sealed_by(value))
    header, body = value.split(b"\n", 1)
    return derived(derived(root, f"values of {kind}"), f"scope {scope}"), body, header + b"\n" + name.encode()


def openssl() -> ctypes.CDLL:
    crypto = ctypes.CDLL(ctypes.util.find_library("crypto") or "libcrypto.so.3")
    crypto.EVP_CIPHER_CTX_new.restype = crypto.EVP_aes_256_gcm.restype = ctypes.c_void_p
    return crypto


def encrypt(key: bytes, plain: bytes, context: bytes) -> bytes:
    """Makes a body for `decrypt`."""
    crypto, nonce = openssl(), os.urandom(12)
    text, tag, count = ctypes.create_string_buffer(len(plain)), ctypes.create_string_buffer(16), ctypes.c_int()
    cipher = ctypes.c_void_p(crypto.EVP_CIPHER_CTX_new())
    try:
        crypto.EVP_EncryptInit_ex(cipher, ctypes.c_void_p(crypto.EVP_aes_256_gcm()), None, key, nonce)
        crypto.EVP_EncryptUpdate(cipher, None, ctypes.byref(count), context, len(context))
        crypto.EVP_EncryptUpdate(cipher, text, ctypes.byref(count), plain, len(plain))
        crypto.EVP_EncryptFinal_ex(cipher, ctypes.create_string_buffer(32), ctypes.byref(count))
        assert crypto.EVP_CIPHER_CTX_ctrl(cipher, GET_TAG, len(tag), tag) == 1
    finally:
        crypto.EVP_CIPHER_CTX_free(cipher)
    return nonce + text.raw + tag.raw


def decrypt(key: bytes, body: bytes, context: bytes) -> bytes:
    """AES-256-GCM by the system's OpenSSL. The body is the nonce, the cipher text and the tag."""
    crypto = openssl()
    nonce, text, tag = body[:12], body[12:-16], body[-16:]
    plain, rest, count = ctypes.create_string_buffer(len(text)), ctypes.create_string_buffer(32), ctypes.c_int()
    cipher = ctypes.c_void_p(crypto.EVP_CIPHER_CTX_new())
    try:
        crypto.EVP_DecryptInit_ex(cipher, ctypes.c_void_p(crypto.EVP_aes_256_gcm()), None, key, nonce)
        crypto.EVP_DecryptUpdate(cipher, None, ctypes.byref(count), context, len(context))
        crypto.EVP_DecryptUpdate(cipher, plain, ctypes.byref(count), text, len(text))
        crypto.EVP_CIPHER_CTX_ctrl(cipher, SET_TAG, len(tag), tag)
        assert crypto.EVP_DecryptFinal_ex(cipher, rest, ctypes.byref(count)) == 1, "the sealed value does not open"
    finally:
        crypto.EVP_CIPHER_CTX_free(cipher)
    return plain.raw
