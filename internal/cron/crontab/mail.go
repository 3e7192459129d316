package crontab

import (
	"cmp"
	"strings"
)

// Mail says where the output of a job is mailed. No field has a line break, because each comes from one
// line of the file.
type Mail struct {
	To          string // addresses with commas between them, or "" for no mail
	From        string // one address, or "" for cron's default
	ContentType string
	Encoding    string
}

// HasMailTo reports whether the file sets MAILTO above the job's line, even to nothing.
func (j *Job) HasMailTo() bool {
	_, isSet := j.variable("MAILTO")
	return isSet
}

// mail returns what the variables so far say. It leaves out the addresses of which checkMail has warned.
func (p *parser) mail() Mail {
	to, _ := addresses(p.values["MAILTO"])
	if to == "" {
		return Mail{}
	}

	m := Mail{
		To:          to,
		ContentType: cmp.Or(p.values["CONTENT_TYPE"], "text/plain; charset=UTF-8"),
		Encoding:    cmp.Or(p.values["CONTENT_TRANSFER_ENCODING"], "8bit"),
	}
	if isAddress(p.values["MAILFROM"]) {
		m.From = p.values["MAILFROM"]
	}
	return m
}

// checkMail warns of a variable for mail that cannot work. It refuses nothing, because mail must not
// keep a job from running.
func (p *parser) checkMail(line int, name, value string) {
	switch name {
	case "MAILTO":
		to, ok := addresses(value)
		if !ok {
			p.warn(line, "nothing is mailed, because MAILTO needs plain addresses with commas between them, as in: MAILTO=ops@example.org,root")
		}
		if to != "" && !p.host.HasSendmail && !p.warnedOfSendmail {
			p.warnedOfSendmail = true
			p.warn(line, "this machine cannot mail, because it has no sendmail: install a mail server, or remove MAILTO")
		}
	case "MAILFROM":
		if value != "" && !isAddress(value) {
			p.warn(line, "MAILFROM has no effect, because it needs one plain address, as in: MAILFROM=cron@example.org")
		}
	}
}

// addresses returns a list without its spaces and empty entries. It returns nothing if any entry is not
// an address.
func addresses(list string) (_ string, ok bool) {
	var all []string
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		switch {
		case isAddress(entry):
			all = append(all, entry)
		case entry != "":
			return "", false
		}
	}
	return strings.Join(all, ", "), true
}

// isAddress accepts the characters that Debian's cron does. So an address cannot be an option, a file or a program.
func isAddress(text string) bool { return isName(text, "@!:%-.+=/") }
