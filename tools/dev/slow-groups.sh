# shellcheck shell=dash
# Remembers at which commit each slow group of tests has passed. tools/test sources this file in the project's root.
#
# GROUP.passed and GROUP.failed hold one line: the time, the commit, and the seconds that the run took. They are
# outside the build folder, because a result holds for every clone of that commit.

records=${XDG_STATE_HOME:-${HOME:-$PWD/build}/.local/state}/troupe/slow-tests
group_seconds_max=1500
# The first of the caller's variables that selects cases, shortens a test or can turn a sanitizer off.
test_setting=$(env | grep -m 1 -E -e '^TEST_(CASES|CASES_EXCEPT|EXAMPLES|SEED|YEARS)=.' \
    -e '^(TROUPE_(TEST_SEED|OUTAGE_S|LOCK_S)|FUZZ_PORTS_SECONDS|(A|L|T|UB)SAN_OPTIONS)=.' || true)

all_groups() {
    awk '/^[a-z]/ && $1 !~ /^(default|extended|ci)$/ && !seen[$1]++ { print $1 }' tests/suites.txt
}

# Prints HEAD, or nothing if the files differ from it or this is not a git checkout.
clean_commit() {
    local changes
    [ -e .git ] && changes=$(git status --porcelain --untracked-files=normal 2>/dev/null) || return 0
    [ -n "$changes" ] || git rev-parse HEAD
}

# recorded GROUP.RESULT FIELD: prints a field of a record, or nothing.
recorded() {
    cut -s -d ' ' -f "$2" "$records/$1" 2>/dev/null || true
}

# group_state GROUP COMMIT: prints the latest result at that commit.
group_state() {
    case ${2:-none} in
    "$(recorded "$1.failed" 2)") echo failed ;;
    "$(recorded "$1.passed" 2)") echo passed ;;
    *) echo 'not run' ;;
    esac
}

# Prints the groups, beginning with the one that passed longest ago.
groups_by_age() {
    local group passed_at
    for group in $(all_groups); do
        passed_at=$(recorded "$group.passed" 1)
        echo "${passed_at:-0} $group"
    done | sort -s -n -k 1,1 | cut -d ' ' -f 2
}

pending_groups() {
    local group commit
    commit=$(clean_commit)
    for group in $(groups_by_age); do
        [ "$(group_state "$group" "$commit")" = passed ] || echo "$group"
    done
}

# record_group GROUP passed|failed COMMIT SECONDS. COMMIT is what clean_commit printed before the run.
record_group() {
    if [ -z "$3" ] || [ "$3" != "$(clean_commit)" ]; then
        echo "test: $1 is not recorded: the files have to equal one commit during the whole run; see git status"
    elif [ -n "$test_setting" ]; then
        echo "test: $1 is not recorded: ${test_setting%%=*} is set"
    elif ! mkdir -p "$records"; then
        echo "test: $1 is not recorded: set XDG_STATE_HOME to a writable folder"
    else
        echo "$(date +%s) $3 $4" >"$records/$1.$$"
        mv "$records/$1.$$" "$records/$1.$2"
        [ "$2" = failed ] || rm -f "$records/$1.failed"
    fi
}

describe_last_pass() { # describe_last_pass GROUP
    local seconds
    seconds=$(recorded "$1.passed" 3)
    [ -n "$seconds" ] || { echo never; return; }
    printf '%.9s, %s, %d min' "$(recorded "$1.passed" 2)" "$(date -d "@$(recorded "$1.passed" 1)" '+%F %H:%M')" \
        $(((seconds + 59) / 60))
    [ "$seconds" -le $group_seconds_max ] || printf ' (over the budget of %d)' $((group_seconds_max / 60))
}

print_status() {
    local group commit
    commit=$(clean_commit)
    printf '%-18s %-12s %s\n' group 'this commit' 'last pass'
    for group in $(groups_by_age); do
        printf '%-18s %-12s %s\n' "$group" "$(group_state "$group" "$commit")" "$(describe_last_pass "$group")"
    done
    [ -n "$commit" ] || echo "No result applies to these files, because they do not equal a commit; see git status."
}
