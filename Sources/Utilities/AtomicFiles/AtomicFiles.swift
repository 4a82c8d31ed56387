// # AtomicFiles: replacing a file in one step
//
// `AtomicFile` writes a draft beside the file and renames it over the file. A reader sees the old content or the new,
// never a part. The module uses only the C library, so that the guard can link it.
//
//     create the draft ─► write ─► sync the draft* ─► rename ─► sync the folder*        * if durable
//
// Tests/CrashPoints crashes a member between these calls.
