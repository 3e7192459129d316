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

func counted(n int, noun string) string {
	switch n {
	case 0:
		return "no " + noun
	case 1:
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
