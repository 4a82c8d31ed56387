/// # RESTServer: serves a table of routes with Hummingbird
enum RESTServer {}
