// # StoreBenchmark: measures gulpd and etcd from outside, under the same loads
//
// `Runner` goes through the rows of the table (`Row`). For a measurement, `TestCluster` starts the servers, and `LoadGenerator` sends the
// requests of a `RequestSource` and checks the answers. A `Curve` shows how a figure changes as the load or the data grows.
//
// The module writes HTTP/2 and protobuf itself (`LoadConnection`, `ProtoMessage`), because a general client would need
// as much CPU time as the server. It imports no module of the server. The program `bench` reads the flags.
