// # YAMLInput: parses a user's YAML into events, for all file formats
//
// `YAMLEvents` drives libyaml, which comes with Yams. Each form of file builds its own tree from the events, because their rules
// differ: compose and TOSCA have anchors, and gulp's own form refuses them. `YAMLNode` is the tree without anchors.
//
// Yams' own composer is not used. It recurses a thousand levels deep, and hashes keys with their aliases written out.
