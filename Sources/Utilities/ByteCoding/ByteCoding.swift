// # ByteCoding: the parts that binary formats are made of
//
// The log, the state, proposals and protobuf messages all consist of integers of a fixed width, varints and runs of bytes.
//
// - `ByteReader` reads them from untrusted bytes. It never traps and never allocates.
// - `Varint`, `PackedFields` and the extensions of `[UInt8]` write them. `FieldSize` gives the size of a protobuf field beforehand.
// - `CRC32C` is the checksum of records, frames and the store's hash.
//
// Every request passes this code, so reading and writing are inlinable. Each format keeps its layout and its errors in its own module.
