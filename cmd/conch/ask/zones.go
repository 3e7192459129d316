package ask

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// offsetText matches an offset from UTC, as in +01:00, +0545, -03, or the GMT+5:30 of a browser.
var offsetText = regexp.MustCompile(`^(?:GMT|UTC)?([+-])([01]?\d)(?::?([0-5]\d))?$`)

// zoneOffsets has the abbreviations that the time zone database uses today, with each offset that they stand
// for. Package time knows only those of a given zone, but the times of a job are printed in the job's zone.
var zoneOffsets = map[string][]string{
	"Z": {"+00:00"}, "UTC": {"+00:00"}, "GMT": {"+00:00"},

	// Europe and Africa
	"WET": {"+00:00"}, "WEST": {"+01:00"}, "BST": {"+01:00"}, "CET": {"+01:00"}, "CEST": {"+02:00"},
	"MET": {"+01:00"}, "MEST": {"+02:00"}, "EET": {"+02:00"}, "EEST": {"+03:00"}, "MSK": {"+03:00"},
	"WAT": {"+01:00"}, "CAT": {"+02:00"}, "SAST": {"+02:00"}, "EAT": {"+03:00"},

	// Asia and Oceania
	"IDT": {"+03:00"}, "PKT": {"+05:00"}, "WIB": {"+07:00"}, "WITA": {"+08:00"}, "WIT": {"+09:00"},
	"HKT": {"+08:00"}, "JST": {"+09:00"}, "KST": {"+09:00"}, "ChST": {"+10:00"}, "SST": {"-11:00"},
	"AWST": {"+08:00"}, "ACST": {"+09:30"}, "ACDT": {"+10:30"}, "AEST": {"+10:00"}, "AEDT": {"+11:00"},
	"NZST": {"+12:00"}, "NZDT": {"+13:00"},

	// America
	"NST": {"-03:30"}, "NDT": {"-02:30"}, "AST": {"-04:00"}, "ADT": {"-03:00"}, "EST": {"-05:00"}, "EDT": {"-04:00"},
	"MST": {"-07:00"}, "MDT": {"-06:00"}, "PDT": {"-07:00"}, "AKST": {"-09:00"}, "AKDT": {"-08:00"},
	"HST": {"-10:00"}, "HDT": {"-09:00"}, "HAST": {"-10:00"}, "HADT": {"-09:00"}, // Browsers use the last two.

	// Several places
	"CST": {"-06:00", "-05:00", "+08:00"}, // North America, Cuba, China
	"CDT": {"-05:00", "-04:00"},           // North America, Cuba
	"PST": {"-08:00", "+08:00"},           // North America, the Philippines
	"IST": {"+01:00", "+02:00", "+05:30"}, // Ireland, Israel, India
}

// parseZone returns the zone that an offset or an abbreviation names. An abbreviation of the zone of now has that
// zone's meaning, and so has the empty name. The error continues a sentence that begins with the whole time.
func parseZone(name string, now time.Time) (*time.Location, error) {
	if name == "" {
		return now.Location(), nil
	}
	for months := range 12 {
		if own, offset := now.AddDate(0, -months, 0).Zone(); own == name {
			return time.FixedZone(name, offset), nil
		}
	}

	offset := name
	switch meanings := zoneOffsets[name]; {
	case len(meanings) == 1:
		offset = meanings[0]
	case len(meanings) > 1:
		return nil, fmt.Errorf("is ambiguous, because several zones are called %s: replace that name by %s", name, strings.Join(meanings, " or "))
	}

	parts := offsetText.FindStringSubmatch(offset)
	if parts == nil {
		return nil, fmt.Errorf("has the unknown zone %s: replace it by an offset from UTC, such as +01:00", name)
	}
	hours, _ := strconv.Atoi(parts[1] + parts[2])   // The pattern allows only numbers.
	minutes, _ := strconv.Atoi(parts[1] + parts[3]) // It is 0 if there are none.
	return time.FixedZone(name, hours*3600+minutes*60), nil
}
