package period

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// LongSteps describes each step of a cron expression that is larger than the range of its field, such as */90
// as the minute. Cron accepts such a step, but it never leads to a second value.
func (s Schedule) LongSteps() []string {
	// A field starts again after so many values. The days of the week have eight numbers, but Sunday has two.
	cycles := [5]struct {
		length int
		name   string
	}{{60, "hour"}, {24, "day"}, {31, "month"}, {12, "year"}, {7, "week"}}

	var found []string
	words, _ := timeFields(s.text) // Cron has checked the text.
	for i, word := range words {
		f, cycle := fields()[i], cycles[i]
		for item := range strings.SplitSeq(word, ",") {
			_, stepText, _ := strings.Cut(item, "/")
			step, _ := strconv.Atoi(stepText) // It is 0 if the item has no step.
			values, _ := f.parse(item)
			if step > cycle.length && values != 0 {
				only := bits.TrailingZeros64(uint64(values))
				found = append(found, fmt.Sprintf("the %s %q matches only %d, because a step starts again in each %s", f.name, item, only, cycle.name))
			}
		}
	}
	return found
}
