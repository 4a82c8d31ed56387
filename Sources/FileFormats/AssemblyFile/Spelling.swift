import TextParsing

/// The readers of files and commands suggest names as the REST API does.
public typealias Spelling = TextParsing.Spelling
