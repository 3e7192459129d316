package command

import (
	"fmt"
	"os"
	"strings"
)

// jobEnv names a job in the environment of all its processes, a word for each run
// around them.
const jobEnv = "CONCH_JOB"

// maxAround bounds how many runs are named: a job that has its successor started, by at
// say, hands its environment on and on.
const maxAround = 64

// nameJob returns the name of a new job, which is our process ID, a dot and a number. It also
// returns the entry for the job's environment.
func nameJob(number int64) (name, entry string) {
	name = fmt.Sprintf("%d.%d", os.Getpid(), number)
	around := strings.Fields(os.Getenv(jobEnv))
	return name, jobEnv + "=" + strings.Join(append(around[max(0, len(around)-maxAround+1):], name), " ")
}
