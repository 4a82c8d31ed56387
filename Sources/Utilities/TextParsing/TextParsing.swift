// # TextParsing: values as people and other programs write them
//
// `TextFile` turns the bytes of a person's file into text. `SizeText`, `TimeText` and `GoValues` read and print sizes, times and
// Go's forms of values. `NearestName` suggests the name that a person probably meant. The module does no I/O.
