// # IngressCore: the configuration of an ingress node's HAProxy, and the commands that change it
//
// ```
//   the store ──▶ DesiredIngress ──┐                 ┌──▶ files: HAProxy starts from them, also without gulpd
//                                  ├──▶ next Layout ─┤
//                  the last Layout ┘                 └──▶ commands: a running HAProxy follows without a reload
// ```
//
// The module does no I/O. `IngressNode` watches the store and performs what is decided here.
//
// **Promises.**
// - No text of a user becomes syntax. Backends are numbered, and hosts, paths, addresses and certificates are checked again
//   here, because anybody may have written to an open store.
// - A route or a server that cannot be served is left out with a cause, and all others are served.
// - Only a change of the TCP ports, of IPv6, of the rules of routes, of the trusted proxies, of ACME's thumbprint, of the number of
//   spare backends, or of the web UI's gateways or ranges needs a reload.
// - A guarded route is never served without its guard, not even by the process from before a reload.
