// # APIRequests: the bodies that megam and the gateway exchange
//
// APIHandlers decodes these types and megam encodes them, so the compiler keeps the two sides alike. The
// results of Operations serve as answers as they are; only answers that exist for REST alone are declared here.
//
// A released field keeps its name and meaning. A new field is optional, and a client leaves it out unless it needs
// it, because an older gateway refuses unknown fields.
