package textfmt

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Some joins the first names of a list and counts the rest: "a, b and 3 more".
func Some(names []string, most int) string {
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// Count formats n with a noun whose plural ends in s: "1 row", "2 rows".
func Count[N int | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Stamp formats a time for a log.
func Stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Size formats a byte count with a binary unit, rounded down.
func Size(n int64) string {
	for i, unit := range slices.Backward([]string{"KiB", "MiB", "GiB", "TiB"}) {
		if shift := 10 * (i + 1); n >= 1<<shift {
			return fmt.Sprintf("%d.%d %s", n>>shift, (n>>(shift-10)&1023)*10/1024, unit)
		}
	}
	return fmt.Sprintf("%d B", n)
}
