/// `gulpctl completion`: scripts that have a shell ask gulpctl itself what may come next.
enum CompletionCommand {
    /// The command that the scripts ask with.
    static let question = "__complete"

    static let command = Command(
        name: "completion", summary: "Print a script that completes gulpctl's command lines", arguments: "SHELL",
        details: """
            bash:  source <(gulpctl completion bash)
                   gulpctl completion bash > /etc/bash_completion.d/gulpctl        (for all sessions)
            zsh:   source <(gulpctl completion zsh)                                (after compinit)
                   gulpctl completion zsh > "${fpath[1]}/_gulpctl"
            fish:  gulpctl completion fish | source
                   gulpctl completion fish > ~/.config/fish/completions/gulpctl.fish
            """,
        flags: [], words: ["bash", "fish", "zsh"]
    ) { invocation in
        guard invocation.flags.arguments.count == 1, let script = scripts[invocation.argument(0)] else {
            throw CommandFailure("completion needs one argument: bash, fish or zsh", .badArguments)
        }
        invocation.console.write(script)
    }

    private static let scripts = ["bash": bash, "fish": fish, "zsh": zsh]

    private static let bash = #"""
        # Completion of gulpctl for bash.
        _gulpctl() {
            local word words=() current
            # bash takes --flag=value apart; here it is one word.
            for word in "${COMP_WORDS[@]:1:COMP_CWORD}"; do
                if [[ ${#words[@]} -gt 0 && ($word == "=" || ${words[-1]} == --*=) ]]; then
                    words[-1]+=$word
                else
                    words+=("$word")
                fi
            done
            current=${words[-1]}
            COMPREPLY=()
            while IFS=$'\t' read -r word _; do
                if [[ $word == :files ]]; then
                    compopt -o default
                    return
                fi
                [[ $current == --*=* ]] && word=${word#*=}
                COMPREPLY+=("$word")
            done < <("${COMP_WORDS[0]}" __complete "${words[@]}" 2>/dev/null)
        }
        complete -F _gulpctl gulpctl

        """#

    private static let zsh = #"""
        #compdef gulpctl
        # Completion of gulpctl for zsh.
        _gulpctl() {
            local line
            local -a candidates
            while IFS= read -r line; do
                if [[ $line == :files ]]; then
                    _files
                    return
                fi
                # Before a colon stands the word, after it what it means.
                candidates+=("${${line%%$'\t'*}//:/\\:}:${${(M)line%%$'\t'*}#$'\t'}")
            done < <("${(Q)words[1]}" __complete "${(Q@)words[2,CURRENT]}" 2>/dev/null)
            _describe gulpctl candidates
        }
        if [[ ${funcstack[1]} == _gulpctl ]]; then
            _gulpctl "$@"
        else
            compdef _gulpctl gulpctl
        fi

        """#

    private static let fish = #"""
        # Completion of gulpctl for fish.
        function __gulpctl_complete
            set -l words (commandline -opc)
            set -l current (commandline -ct)
            set -l lines ($words[1] __complete $words[2..-1] "$current" 2>/dev/null)
            if test "$lines[1]" = :files
                __fish_complete_path "$current"
            else
                printf '%s\n' $lines
            end
        end
        complete -c gulpctl -f -a '(__gulpctl_complete)'

        """#
}
