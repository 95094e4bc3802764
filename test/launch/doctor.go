package launch

// BashArion defines the function arion for scripts, which runs $PROGRAM with the words of $PROGRAM_FLAGS.
//
// Servers under test share the machine's disk, and doctor rightly fails if less than 5 % of that is free. The function
// excuses this one finding, provided that df confirms it for the current directory.
const BashArion = `
arion() {
	if [ "$1" != doctor ]; then
		"$PROGRAM" $PROGRAM_FLAGS "$@"
		return
	fi
	local output used status=0
	output=$("$PROGRAM" $PROGRAM_FLAGS "$@") || status=$?
	echo "$output"
	used=$(df -P . | awk 'NR == 2 { print $5 + 0 }')
	if [ "$status" = 1 ] && [ "$used" -ge 94 ]; then
		local critical=$(grep -oE '^critical: .*|"severity":"critical"[^}]*' <<<"$output")
		grep -qv 'the disk is filling up' <<<"$critical" || status=0
	fi
	return "$status"
}
`
