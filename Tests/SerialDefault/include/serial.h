// SwiftPM needs a header. The module only has a constructor.
