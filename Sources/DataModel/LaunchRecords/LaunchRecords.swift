// # LaunchRecords: the store's keys, and the records that hold no component's specification
//
// `KeyKind` is the table of all keys under `/megam/`. The values are JSON (`Record`), so `etcdctl get --prefix /megam/` is
// readable. Events and reasons are values (`Cause`), and `Causes/` has their wording.
//
// `LaunchModel` adds the specifications, and exports this module. A module that reads no specification imports only this one,
// so a new field of an assembly's file does not recompile it. The module decides nothing and does no I/O.
