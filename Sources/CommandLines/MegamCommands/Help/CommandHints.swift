/// Names megam's command for a word that people know from Docker, Heroku or Fly.
enum CommandHints {
    /// The words after `megam`, with commas between the habits, and the advice for them.
    static let rows: [(habits: String, advice: String)] = [
        ("push, release, apply, create, init", "megam deploy launches or updates the project in this folder"),
        ("git push, git add, git connect", "megam deploy URL follows a repository, and deploys each push"),
        ("previews, review-apps", "megam preview list lists the previews"),
        ("build, pull", "megam deploy builds and pulls the images on the cluster"),
        ("compose, docker", "leave that word out, as in megam up, megam ps and megam logs"),
        ("down, rm, delete, apps:destroy", "megam destroy NAME removes an assembly, and megam stop NAME only ends it"),
        ("kill, pause, ps:stop", "megam stop NAME ends an assembly's instances"),
        ("config", "megam env list shows the variables, megam env set K=V sets one, and megam check . checks the file"),
        ("config:set, env add", "megam env set K=V sets a variable"),
        ("config:get, env get", "megam env list shows the variables"),
        ("config:unset, env rm, env remove", "megam env unset K removes a variable"),
        ("secrets import", "megam env import FILE reads a .env file"),
        ("secrets unset", "megam env unset K removes a variable, and megam secrets rm NAME SECRET a stored secret"),
        ("releases, builds", "megam deployments lists the deployments, and megam history NAME the revisions"),
        ("releases:rollback", "megam rollback NAME restores the revision before"),
        ("ssh, console, shell, attach, ps:exec", "megam exec opens a shell in an instance"),
        ("cp", "megam exec NAME -- cat FILE copies a file out"),
        ("apps, ls, projects", "megam list lists the assemblies"),
        ("info, inspect, describe, images, apps:info", "megam show describes an assembly"),
        ("stats, metrics", "megam top shows CPU and memory"),
        ("ps:scale", "megam scale NAME COMPONENT=N sets a count"),
        ("ps:restart", "megam restart replaces an assembly's runs"),
        ("domains", "megam routes add ASSEMBLY.COMPONENT HOST adds a host, and megam domain set DOMAIN names them all"),
        ("certs", "megam certificates lists the certificates"),
        ("proxy, port, port-forward", "megam forward NAME PORT leads a local port to an instance"),
        ("addons, pg, redis", "megam catalogue lists ready-made databases and applications"),
        ("auth", "megam login URL logs in"),
        ("orgs, teams", "megam organisations lists the organisations"),
        ("tokens", "megam keys add NAME makes an API key"),
    ]

    /// - Parameter words: the command line after `megam`, up to the first word that is no command.
    static func advice(for words: [String]) -> String? {
        let typed = words.joined(separator: " ")
        // Heroku's `domains:add` gets the advice for `domains`, unless it has its own.
        for habit in [typed, String(typed.prefix { $0 != ":" })] {
            for row in rows where habits(in: row.habits).contains(habit) { return row.advice }
        }
        return nil
    }

    static func habits(in text: String) -> [String] {
        text.split(separator: ",").map { String($0.drop { $0 == " " }) }
    }
}
