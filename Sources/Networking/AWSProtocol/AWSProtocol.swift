// # AWSProtocol: the two formats that EC2 and S3-compatible stores share
//
// `SignatureV4` signs a request, and `XMLTree` reads an answer. This module does no I/O.
