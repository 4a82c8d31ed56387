// WebUI serves the web UI, whose sources are in `Files` and run in the browser as they are.
//
// The web UI speaks only the REST API, so any web server can serve `Files` instead. `EmbeddedFiles` puts the files
// into the program, and with them the pages of the manual. Each file has a route of its own, so no path of a request ever
// reaches the disk.
