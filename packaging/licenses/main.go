// Command licenses prints the licences of conch and of everything that is linked into it, as
// they ask whoever passes the program on to do.
//
//	go run ./packaging/licenses linux amd64
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: go run ./packaging/licenses OS ARCHITECTURE")
		os.Exit(64)
	}
	if err := write(os.Stdout, os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "licenses:", err)
		os.Exit(1)
	}
}

// named recognizes a licence, such as LICENSE, LICENSE-MIT.txt, COPYING and NOTICE.
var named = regexp.MustCompile(`(?i)^(licen[cs]e[^.]*|copying|notice)(\.txt|\.md)?$`)

// linked is a package that is linked into the program, as go list describes it.
type linked struct {
	Dir    string
	Root   string // of Go, for a package of the standard library
	Module *struct{ Path, Version, Dir string }
}

// write writes each text once, after the names of all that come with it.
func write(out io.Writer, system, architecture string) error {
	packages, err := list(system, architecture)
	if err != nil {
		return err
	}
	var texts []string             // in the order in which they are found
	whose := map[string][]string{} // by text
	for _, p := range packages {
		name, root := "Go's standard library", p.Root
		if p.Module != nil {
			name, root = strings.TrimSpace(p.Module.Path+" "+p.Module.Version), p.Module.Dir
		}
		found, err := licenses(p.Dir, root)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, text := range found {
			if whose[text] == nil {
				texts = append(texts, text)
			}
			if !slices.Contains(whose[text], name) {
				whose[text] = append(whose[text], name)
			}
		}
	}
	_, err = fmt.Fprint(out, "These are the licences of Conch and of what is linked into it.\n",
		"To get the source code of a module: go mod download MODULE@VERSION\n")
	for _, text := range texts {
		_, printErr := fmt.Fprintf(out, "\n%s\n%s\n\n%s\n", strings.Repeat("=", 80), strings.Join(whose[text], "\n"), text)
		err = errors.Join(err, printErr)
	}
	return err
}

// list returns the packages of the program on a system, its own ones last.
func list(system, architecture string) ([]linked, error) {
	cmd := exec.Command("go", "list", "-tags=grpcnotrace", "-deps", "-json=Dir,Root,Module", "./cmd/conch")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+architecture)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list for %s/%s: %w", system, architecture, err)
	}
	var packages []linked
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p linked
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return packages, nil
		} else if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
}

// licenses returns the texts that a package comes with: they are in its directory, or in one
// above it, up to root.
func licenses(dir, root string) ([]string, error) {
	var texts []string
	for at := dir; ; at = filepath.Dir(at) {
		files, err := os.ReadDir(at)
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			if f.IsDir() || !named.MatchString(f.Name()) {
				continue
			}
			text, err := os.ReadFile(filepath.Join(at, f.Name()))
			if err != nil {
				return nil, err
			}
			texts = append(texts, strings.TrimSpace(string(text)))
		}
		if at == root || at == filepath.Dir(at) {
			break
		}
	}
	if len(texts) == 0 {
		return nil, fmt.Errorf("there is no licence in %s", root)
	}
	return texts, nil
}
