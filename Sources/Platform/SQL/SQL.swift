/// # SQL: one way to ask SQLite and PostgreSQL
enum SQL {}
