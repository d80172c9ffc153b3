"""What bash, zsh and fish complete, out of what --help says."""
import re

from helptext import Command, by_group

BASH = """# Completion of %(program)s for bash. Generated from --help by tools/dev/manual.
_%(function)s()
{
    local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]} command= words= options= files= i
    for ((i = 1; i < COMP_CWORD; i++)); do
        case ${COMP_WORDS[i]} in
        %(valued)s) ((i++)) ;;
        -* | =) ;;
        *) command=${COMP_WORDS[i]} && break ;;
        esac
    done
    [ "$word" = = ] && word=
    [ "$before" = = ] && before=${COMP_WORDS[COMP_CWORD - 2]}
    case "$command $before" in
%(values)s
    esac
    case $command in
%(commands)s
    *) return ;;
    esac
    if [[ $word == -* ]]; then
        words=$options
    elif [ -n "$files" ]; then
        mapfile -t COMPREPLY < <(compgen -f -- "$word") && return
    fi
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -F _%(function)s %(program)s
"""


FILES = ("FILE", "TEXT")  # the node's settings call a path a text


def flags(command):
    return " ".join("--" + option.name for option in command.options)


def bash_action(option):
    if option.value in FILES:
        return 'mapfile -t COMPREPLY < <(compgen -f -- "$word") && return'
    if option.value == "DIR":
        return 'mapfile -t COMPREPLY < <(compgen -d -- "$word") && return'
    if option.choices():
        return 'mapfile -t COMPREPLY < <(compgen -W "%s" -- "$word") && return' % " ".join(option.choices())
    return "return"


def bash_values(commands):
    """Patterns of "COMMAND --OPTION" by what is done about the value; COMMAND only where it matters."""
    actions = {}
    for command in commands:
        for option in command.options:
            if option.value and not option.value.startswith("["):
                actions.setdefault(option.name, {})[command.name] = bash_action(option)
    patterns = {}
    for name, by_command in sorted(actions.items()):
        for command, action in by_command.items():
            same = len(set(by_command.values())) == 1
            pattern = '*" --%s"' % name if same else '"%s --%s"' % (command, name)
            if pattern not in patterns.setdefault(action, []):
                patterns[action].append(pattern)
    return sorted(actions), ["    %s) %s ;;" % (" | ".join(found), action) for action, found in patterns.items()]


def bash(program, whole, commands):
    valued, values = bash_values([whole, *commands])
    first = " ".join(command.name for command in commands)
    rows = ['    "") words="%s" options="%s" ;;' % (first, flags(whole))]
    for command in commands:
        more = ' words="%s"' % " ".join(command.words()) if command.words() else " files=yes" if command.takes_files() else ""
        rows.append('    %s) options="%s"%s ;;' % (command.name, flags(command), more))
    return BASH % {"program": program, "function": program.replace("-", "_"), "valued": " | ".join("--" + n for n in valued),
                   "values": "\n".join(values), "commands": "\n".join(rows)}


def short(text):
    """The first words, for a line of a menu."""
    text = re.split(r"[:;] | [(\[]|, ", text.replace("…", "").strip())[0].strip()
    return text.replace("'", "’").replace("\\", "").replace("[", "").replace("]", "")


def zsh_option(option):
    if not option.value:
        return "'--%s[%s]'" % (option.name, short(option.text))
    action = {"FILE": "_files", "TEXT": "_files", "DIR": "_files -/"}.get(option.value, "(%s)" % " ".join(option.choices()))
    name = option.value.strip("[]=").split("|")[0].split(":")[0].lower()
    if option.value.startswith("["):
        return "'--%s=-[%s]::%s: '" % (option.name, short(option.text), name)
    return "'--%s=[%s]:%s:%s'" % (option.name, short(option.text), name, " " if action == "()" else action)


def zsh_arguments(command):
    words = command.words()
    more = ["'*:file:_files'"] if command.takes_files() else ["'1:what:(%s)'" % " ".join(words)] if words else []
    return " \\\n            ".join(["_arguments", *(zsh_option(option) for option in command.options), *more])


def zsh_commands(commands: list[Command]) -> list[str]:
    """Offers each group under its own tag, so that zsh's group-name style can show the headings."""
    lines = []
    for title, group in by_group(commands).items():
        tag = "-".join([*title.lower().split(), "commands"])
        lines.append("        commands=(")
        lines += ["            '%s:%s'" % (c.name, c.summary.replace("'", "’").replace(":", "\\:")) for c in group]
        lines += ["        )", "        _describe -t %s '%s' commands && result=0" % (tag, title or "command")]
    return lines


def zsh(program, whole, commands):
    function = "_" + program.replace("-", "_")
    lines = ["#compdef " + program, "# Generated from --help by tools/dev/manual.", function + "() {",
             "    local curcontext=$curcontext state line result=1", "    local -a commands"]
    top = " \\\n        ".join(["_arguments -C", *(zsh_option(option) for option in whole.options),
                                 "'1: :->command' '*:: :->arguments'"])
    lines += ["    " + top, "    case $state in", "    command)", *zsh_commands(commands), "        return result ;;",
              "    arguments)", "        case $words[1] in"]
    lines += ["        %s)\n            %s ;;" % (command.name, zsh_arguments(command)) for command in commands]
    return "\n".join(lines + ["        esac ;;", "    esac", "}", function + ' "$@"', ""])


def fish_option(program, condition, option):
    more = "" if not option.value or option.value.startswith("[") else " -r -F" if option.value in (*FILES, "DIR") else " -x"
    if option.choices():
        more += " -a '%s'" % " ".join(option.choices())
    return "complete -c %s -n '%s' -l %s%s -d '%s'" % (program, condition, option.name, more, short(option.text))


def fish(program, whole, commands):
    lines = ["# Completion of %s for fish. Generated from --help by tools/dev/manual." % program, "complete -c %s -f" % program]
    lines += [fish_option(program, "__fish_use_subcommand", option) for option in whole.options]
    for command in commands:
        seen = "__fish_seen_subcommand_from " + command.name
        lines.append("complete -c %s -n __fish_use_subcommand -a %s -d '%s'" % (program, command.name, command.summary.replace("'", "’")))
        lines += [fish_option(program, seen, option) for option in command.options]
        if command.words():
            lines.append("complete -c %s -n '%s' -a '%s'" % (program, seen, " ".join(command.words())))
        if command.takes_files():
            lines.append("complete -c %s -n '%s' -F" % (program, seen))
    return "\n".join(lines + [""])
