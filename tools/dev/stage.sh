# shellcheck shell=dash
# Times the stages of tools/check, tools/test and CI. .ci/run repeats the lines that begin with "stage: " at its end.

# Sets cpu_ticks to the CPU time of all children that this shell has waited for, in hundredths of a second.
read_cpu_ticks() {
    local fields
    read -r fields </proc/self/stat
    # shellcheck disable=SC2086  # the numbers after the command's name
    set -- ${fields##*) }
    cpu_ticks=$((${14} + ${15}))
}

# stage NAME COMMAND...: runs the command, prints its result with wall and CPU seconds, and returns its exit code.
stage() {
    local name="$1" start ticks code=0 result=ok
    shift
    start=$(date +%s)
    read_cpu_ticks
    ticks=$cpu_ticks
    "$@" || code=$? result=FAILED
    read_cpu_ticks
    printf 'stage: %-54s %-6s %5d s wall %5d s CPU\n' "$name" $result $(($(date +%s) - start)) \
        $(((cpu_ticks - ticks) / 100))
    return $code
}

# quietly COMMAND...: runs the command, and shows its output only if it fails.
quietly() {
    local output code=0
    output=$("$@" 2>&1 </dev/null) || code=$?
    [ $code = 0 ] || printf '%s\n' "$output" | sed -E '/^\[[0-9]+\/[0-9]+\] /d' # without ninja's progress
    return $code
}

# in_turn PRESET COMMAND...: runs the command when no other script is configuring or building build/PRESET.
in_turn() {
    local lock="build/$1.lock"
    shift
    mkdir -p build && flock --close "$lock" "$@"
}
