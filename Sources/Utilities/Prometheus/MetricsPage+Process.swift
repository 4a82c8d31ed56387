extension MetricsPage {
    /// Adds the figures that Prometheus's own clients give about a process.
    package mutating func addProcess() {
        add(
            "process_cpu_seconds_total", .counter, "Total user and system CPU time spent in seconds.",
            ProcessFacts.processorSeconds)
        if let memory = ProcessFacts.memory {
            add("process_resident_memory_bytes", .gauge, "Resident memory size in bytes.", memory.resident)
            add("process_virtual_memory_bytes", .gauge, "Virtual memory size in bytes.", memory.virtual)
        }
        if let limit = ProcessFacts.virtualMemoryLimit {
            add(
                "process_virtual_memory_max_bytes", .gauge, "Maximum amount of virtual memory available in bytes.",
                limit)
        }
        if let files = ProcessFacts.openFiles {
            add("process_open_fds", .gauge, "Number of open file descriptors.", files)
            add("os_fd_used", .gauge, "The number of used file descriptors.", files)
        }
        if let limit = ProcessFacts.openFilesLimit {
            add("process_max_fds", .gauge, "Maximum number of open file descriptors.", limit)
            add("os_fd_limit", .gauge, "The file descriptor limit.", limit)
        }
        if let time = ProcessFacts.startTime {
            add("process_start_time_seconds", .gauge, "Start time of the process since unix epoch in seconds.", time)
        }
    }
}
