# Reads the events of go test -json. It prints the output of what has failed or has not ended, the
# reasons for skipping tests, and the number of tests with each result. Subtests are not counted.
reduce (inputs | fromjson?) as $e ({output: {}, skips: {}, counts: {}};
	"\($e.Package // $e.ImportPath) \($e.Test // "")" as $name
	| if $e.Output then .output[$name] += [$e.Output]
	elif $e.Action | IN("pass", "fail", "skip") then
		if $e.Test and ($e.Test | contains("/") | not) then .counts[$e.Action] += 1 else . end
		| if $e.Test and $e.Action == "skip" then .skips[.output[$name][-2] | sub("^ *[^ ]+go:[0-9]+: "; "") | rtrimstr("\n")] += 1 else . end
		| if $e.Action == "fail" then . else del(.output[$name]) end
	else . end)
| (.output[] | join("")),
	(.skips | to_entries | sort_by(-.value)[] | "\(.value) skipped: \(.key)"),
	"tests: \(.counts.pass // 0) passed, \(.counts.fail // 0) failed, \(.counts.skip // 0) skipped"
