package service

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/internal/sys/env"
)

func TestCallsMustNameTheirHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := withoutRules(t, New(env.Open(join(t))))
		defer r.end()
		session := fmt.Sprintf(`"session": %q`, r.open(nameless))
		granted := r.as(nameless, "Locks/Acquire", `{`+session+`, "requestId": "1", "lock": "x"}`).Body.String()
		_, rest, _ := strings.Cut(granted, `"token":"`)
		token, _, _ := strings.Cut(rest, `"`)

		for call, fields := range map[string]string{
			"Release": ``, "Recall": ``, "SetNote": ``, "Fail": ``, "Downgrade": ``, "Ticket": ``,
			"Remember": `, "memo": {}`,
			"Begin":    `, "run": {"key": "k"}`,
			"Complete": `, "run": {"key": "k"}`,
			"Reserve":  `, "owner": "me", "action": "ACTION_REMOVE"`,
		} {
			for named, want := range map[string]string{`"lock": "x"`: "token is missing", `"token": ` + token: "needs a name"} {
				w := r.as(nameless, "Locks/"+call, `{`+session+`, `+named+fields+`}`)
				if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
					t.Errorf("%s with only %s: HTTP status %d, %s", call, named, w.Code, w.Body)
				}
			}
		}

		w := r.as(nameless, "Locks/Release", `{`+session+`, "lock": "x", "token": `+token+`}`)
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), `"ended":true`) {
			t.Errorf("the hold has not outlasted those calls: %s", w.Body)
		}
	})
}
