package words

import "fmt"

// Cluster sums up a cluster, as in "3 voters (2 can vote), encrypted, survives no failure". Survives
// is negative without a majority. Encryption is empty if it is not known.
func Cluster(voters, voting, survives int, encryption string) string {
	text := counted(voters, "voter")
	if voting < voters {
		text += fmt.Sprintf(" (%d can vote)", voting)
	}
	if encryption != "" {
		text += ", " + encryption
	}
	if survives < 0 {
		return text + ", too few votes to acquire locks"
	}
	return text + ", survives " + counted(survives, "failure")
}

// Sites continues the text of Cluster, and says whether the cluster survives the loss of a site. It
// returns "" if the sites are not known, or if the cluster survives no failure at all.
func Sites(survives, sites int, critical []string) string {
	switch {
	case sites == 0 || survives < 1:
		return ""
	case len(critical) == 0:
		return " or the loss of a site"
	case len(critical) == 1:
		return ", but not the loss of the site " + critical[0]
	}
	return ", but not the loss of a site"
}

func counted(n int, noun string) string {
	if n == 0 {
		return "no " + noun
	}
	return Count(n, noun)
}
