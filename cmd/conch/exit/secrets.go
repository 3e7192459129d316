package exit

import "regexp"

// secret matches an invitation or a client credential.
var secret = regexp.MustCompile(`conch-(invite|client)-[\w.-]{64,}`)

// redact hides the secrets in a message. Many messages quote an argument or a flag's value, and a
// user may have put a secret in the wrong place.
func redact(message string) string { return secret.ReplaceAllString(message, "conch-$1-...") }
