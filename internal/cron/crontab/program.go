package crontab

import "strings"

// maxProgram is the maximum length of the program in a generated name.
const maxProgram = 24

// program returns the word that says what a command does, or "" in doubt. That is the first program
// or script that neither prepares nor wraps another, without its directory and extension.
//
// The result is part of stored names, so no word may be added to the lists in this file.
func program(command string) string {
	preparing := false // The words belong to a command such as cd.
	for {
		command = strings.TrimLeft(command, " \t(){}")
		if rest := strings.TrimLeft(command, ";&|"); rest != command {
			command, preparing = rest, false
			continue
		}
		var word string
		word, command = cutShellWord(command)
		base := word[strings.LastIndexByte(word, '/')+1:]
		switch {
		case word == "", word[0] == '#':
			return ""
		case preparing, prepares(word):
			preparing = true
		case word[0] == '<', word[0] == '>':
			return ""
		case word == "-c", word == "-lc", word == "-ec": // The command goes on inside the quotes.
			command = strings.TrimLeft(command, " \t'\"")
		case strings.Contains(word, "="), strings.ContainsAny(word[:1], "-"+digits), wraps(base):
		default:
			base = strings.TrimLeft(base, "${")
			return base[:min(maxProgram, len(base)-len(strings.TrimLeft(base, wordChars+"-")))]
		}
	}
}

// prepares reports whether a command usually comes before the one that does the work.
func prepares(word string) bool {
	switch word {
	case "cd", "sleep", "source", ".", "export", "set", "umask", "if", "test", "[", "[[":
		return true
	}
	return false
}

// wraps reports whether a program runs one of its arguments. It may have a version, as in php8.2.
func wraps(name string) bool {
	switch strings.TrimRight(name, "."+digits) {
	case "sh", "bash", "php", "python", "perl", "ruby", "node", "bundle",
		"then", "exec", "env", "nice", "ionice", "nohup", "timeout", "flock", "chronic", "sudo":
		return true
	}
	return false
}

// cutShellWord returns the word at the start of a command, without its quotes, and what follows.
// The word is empty if its end is in doubt, so that no part of a password passes for the next word.
func cutShellWord(command string) (word, rest string) {
	var text []byte
	var closers []byte // for the quotes and brackets that are open
	for i := range len(command) {
		c, closer := command[i], byte(0)
		if len(closers) > 0 {
			closer = closers[len(closers)-1]
		}
		switch opener := strings.IndexByte("'\"`({", c); {
		case c == '\\':
			return "", ""
		case closer == 0 && i > 0 && strings.IndexByte(" \t;&|<>", c) >= 0:
			return string(text), command[i:]
		case closer != 0 && c == closer:
			closers = closers[:len(closers)-1]
		case opener >= 0 && closer != '\'' && (closer != '"' || c != '\''):
			closers = append(closers, "'\"`)}"[opener])
		}
		if c != '\'' && c != '"' {
			text = append(text, c)
		}
	}
	return string(text), ""
}
