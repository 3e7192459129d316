package playground

import (
	"encoding/json"
	"io/fs"
	"net/url"
	"slices"
	"strings"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/play"
	"github.com/conchlock/conch/internal/server/page"
)

// momentOf returns the moment that an argument names, which may be a whole link to the page.
func momentOf(arg string) string {
	before, moment, found := strings.Cut(arg, "#")
	if found || strings.Contains(before, "://") {
		return moment
	}
	return arg
}

// checkMoment returns an error if the page could show nothing of a moment. The page itself says
// what is wrong with the steps of a run, and shows the steps before that.
func checkMoment(moment string) error {
	name, _, _ := strings.Cut(moment, "@")
	if unescaped, err := url.PathUnescape(name); err == nil {
		name = unescaped
	}
	if name == "" {
		return nil
	}
	if strings.Contains(name, "/") {
		if setup, _, err := play.Parse(name); setup == (play.Setup{}) {
			return exit.Usage("%v", err)
		}
		return nil
	}

	moments, err := listedIn("moments.json")
	if err != nil {
		return err
	}
	rules, err := listedIn("rules/index.json")
	if err != nil {
		return err
	}
	if slices.Contains(moments, name) || slices.Contains(rules, strings.TrimPrefix(name, "with-")) {
		return nil
	}
	return exit.Usage("there is no moment %q: name one of %s, or copy the part after # from the page's address", name, strings.Join(moments, ", "))
}

// listedIn returns the IDs in one of the page's lists.
func listedIn(file string) ([]string, error) {
	text, err := fs.ReadFile(page.Files(), file)
	if err != nil {
		return nil, err
	}
	var list []struct{ ID string }
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, err
	}

	var ids []string
	for _, item := range list {
		ids = append(ids, item.ID)
	}
	return ids, nil
}
