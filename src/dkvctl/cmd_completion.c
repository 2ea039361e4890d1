/* cmd_completion.c - completion: scripts that let shells complete command lines.
 *
 * A script knows nothing of commands and flags: at each Tab it asks this program, which knows its own. So one
 * that was installed once goes on being right. */
#include "dkvctl/child.h"
#include "dkvctl/complete.h"
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"

/* What is printed for "completion -- WORD..." are lines of a word, a tab and a few words about it. */
static const char completion_bash[] =
    "# bash: source <(dkvctl completion bash)\n"
    "_dkvctl() {\n"
    "    local line=${COMP_LINE:0:COMP_POINT} words word help\n"
    "    read -ra words <<<\"$line\" # COMP_WORDS are cut at : and =, too\n"
    "    [[ $line == *[[:blank:]] ]] && words+=('')\n"
    "    COMPREPLY=()\n"
    "    while IFS=$'\\t' read -r word help; do\n"
    "        case $word in\n"
    "        FILE) compopt -o default ;;\n"
    "        DIR) compopt -o dirnames ;;\n"
    "        *) COMPREPLY+=(\"${word#\"${words[-1]%\"$2\"}\"}\") ;;\n"
    "        esac\n"
    "    done < <(\"${words[0]/#\\~/$HOME}\" completion -- \"${words[@]:1}\" 2>/dev/null)\n"
    "}\n"
    "complete -F _dkvctl dkvctl\n";

static const char completion_zsh[] =
    "#compdef dkvctl\n"
    "# zsh: source <(dkvctl completion zsh), or a file _dkvctl in a directory of $fpath\n"
    "_dkvctl() {\n"
    "    local line\n"
    "    local -a found\n"
    "    for line in ${(f)\"$(${(Q)~words[1]} completion -- \"${(@Q)words[2,CURRENT]}\" 2>/dev/null)\"}; do\n"
    "        case $line in\n"
    "        FILE*) compset -P '--*='; _files; return ;;\n"
    "        DIR*) compset -P '--*='; _files -/; return ;;\n"
    "        *) found+=(\"${${line%%$'\\t'*}//:/\\\\:}:${line#*$'\\t'}\") ;;\n"
    "        esac\n"
    "    done\n"
    "    _describe dkvctl found\n"
    "}\n"
    "if [[ $funcstack[1] == _dkvctl ]]; then _dkvctl; else compdef _dkvctl dkvctl; fi\n";

static const char completion_fish[] =
    "# fish: dkvctl completion fish | source\n"
    "function __dkvctl_complete\n"
    "    set -l words (commandline -opc)\n"
    "    set -l part (commandline -ct)\n"
    "    set -l flag (string match -r -- '^--[^=]*=' $part; or echo)\n"
    "    set -l path (string replace -r -- '^--[^=]*=' '' \"$part\")\n"
    "    set words[1] (string replace -r -- '^~/' $HOME/ $words[1])\n"
    "    for line in ($words[1] completion -- $words[2..-1] \"$part\" 2>/dev/null)\n"
    "        switch $line\n"
    "            case 'FILE*'\n"
    "                string join \\n -- $flag(complete -C \"__dkvctl_none $path\")\n"
    "            case 'DIR*'\n"
    "                string join \\n -- $flag(__fish_complete_directories \"$path\")\n"
    "            case '*'\n"
    "                echo $line\n"
    "        end\n"
    "    end\n"
    "end\n"
    "complete -c dkvctl -f -a '(__dkvctl_complete)'\n";

static void completion_print(void *ctx, const char *word, const char *help)
{
    (void)ctx;
    out_printf("%s\t%s\n", word, help);
}

int cmd_completion(struct ctl *ctl, int argc, char **argv)
{
    static const struct {
        const char *shell;
        const char *script;
    } scripts[] = {{"bash", completion_bash}, {"zsh", completion_zsh}, {"fish", completion_fish}};
    int all = argc;
    char **words = child_command(&argc, argv);
    int count = all - argc - 1;
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse_operands(ctl, &in, words == NULL ? 1 : 0, words == NULL ? 1 : 0);
    if (code != CTL_GO) {
        return code;
    }
    if (words != NULL) {
        if (count > 0) {
            complete_each(ctl, count, words, completion_print, NULL);
        }
        return 0;
    }
    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        if (strcmp(argv[1], scripts[i].shell) == 0) {
            out_printf("%s", scripts[i].script);
            return 0;
        }
    }
    return ctl_usage_error(ctl, "the shell is bash, zsh or fish");
}
