package pipes

import (
	"bytes"
	"encoding/json"
	"net"
	"os"
	"time"
)

// depositTime is how long a runner waits for a stand-in that does not read its socket.
const depositTime = time.Second

// A Deposit is the reading end of a job's output, as the runner leaves it with its stand-in.
type Deposit struct {
	Mark Mark     // identifies the deposit
	Job  string   // empty in the message that withdraws a deposit
	Pipe *os.File `json:"-"`
}

// A Depositor is the runner's end of the socket to its stand-in. Each message is a line of JSON, and a
// pipe travels with the first byte of its message.
type Depositor struct{ socket *net.UnixConn }

// NewDepositor also returns the other end of the socket, for [AwaitDeposits].
func NewDepositor() (*Depositor, *os.File, error) {
	near, far, err := socketPair()
	if err != nil {
		return nil, nil, err
	}
	socket, err := asSocket(near)
	if err != nil {
		_ = far.Close()
		return nil, nil, err
	}
	return &Depositor{socket}, far, nil
}

// asSocket closes the file, and returns a connection in its place.
func asSocket(f *os.File) (*net.UnixConn, error) {
	defer f.Close()
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		_ = conn.Close()
		return nil, os.ErrInvalid
	}
	return socket, nil
}

// Add gives the stand-in a copy of a pipe. After an error of Add or Remove, the socket is unusable.
func (d *Depositor) Add(deposit Deposit) error {
	raw, err := deposit.Pipe.SyscallConn()
	if err != nil {
		return err
	}
	var sendErr error
	err = raw.Control(func(fd uintptr) { sendErr = d.send(deposit, encodeFD(fd)) })
	if err != nil {
		return err
	}
	return sendErr
}

// Remove makes the stand-in close its copy of a pipe.
func (d *Depositor) Remove(mark Mark) error { return d.send(Deposit{Mark: mark}, nil) }

func (d *Depositor) send(deposit Deposit, descriptors []byte) error {
	message, _ := json.Marshal(deposit) // Two strings can always be encoded.
	message = append(message, '\n')

	_ = d.socket.SetWriteDeadline(time.Now().Add(depositTime)) // If the socket is closed, the write fails, too.
	n, _, err := d.socket.WriteMsgUnix(message, descriptors, nil)
	for isFull(err) { // The deadline ends this loop with another error.
		time.Sleep(fullPipeTime)
		n, _, err = d.socket.WriteMsgUnix(message, descriptors, nil)
	}
	if err == nil && n < len(message) {
		_, err = d.socket.Write(message[n:])
	}
	return err
}

// Close tells the stand-in that the runner is gone, as the runner's death would.
func (d *Depositor) Close() error { return d.socket.Close() }

// AwaitDeposits keeps the pipes that arrive on a socket, without reading them. When the runner is gone,
// it returns those that were not removed.
func AwaitDeposits(far *os.File) (map[Mark]Deposit, error) {
	socket, err := asSocket(far)
	if err != nil {
		return nil, err
	}
	defer socket.Close()

	kept := make(map[Mark]Deposit)
	var pending []byte     // the start of a message
	var arrived []*os.File // the pipes of messages that are not complete yet
	data, descriptors := make([]byte, 4096), make([]byte, 1024)
	for {
		n, descriptorsLength, _, _, err := socket.ReadMsgUnix(data, descriptors)
		if err != nil || n == 0 {
			return kept, nil
		}
		arrived = append(arrived, decodeFDs(descriptors[:descriptorsLength])...)

		messages := bytes.Split(append(pending, data[:n]...), []byte("\n"))
		messages, pending = messages[:len(messages)-1], messages[len(messages)-1]
		for _, message := range messages {
			var d Deposit
			_ = json.Unmarshal(message, &d) // Only send writes to the socket.
			switch {
			case d.Job == "":
				_ = kept[d.Mark].Pipe.Close() // An earlier stand-in may have had the pipe.
				delete(kept, d.Mark)
			case len(arrived) > 0: // The system drops the pipe if this process has too many files.
				d.Pipe, arrived = arrived[0], arrived[1:]
				kept[d.Mark] = d
			}
		}
	}
}
