package service

import (
	"os"
	"testing"

	"github.com/conchlock/conch/internal/testkit/pulse"
)

func TestMain(m *testing.M) { os.Exit(pulse.Main(m)) }
