/* Stand-ins for five things that Go needs, Windows 10 has, and Wine 8 lacks. wine.sh builds this file
 * as bcryptprimitives.dll, which every Go program loads before anything else. */
#include <winsock2.h>
#include <windows.h>
#include <mswsock.h>
#include <stdio.h>
#include <string.h>
#include <sys/utime.h>

/* 1. Random numbers. */
BOOLEAN NTAPI SystemFunction036(PVOID, ULONG);

__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE buffer, SIZE_T size) {
	return SystemFunction036(buffer, (ULONG)size);
}

/* 2. os.RemoveAll falls back on older calls after "not supported", but not after "not implemented". */
static LONG (*real_set_information)(HANDLE, void *, void *, ULONG, int);

static LONG set_information(HANDLE file, void *status, void *info, ULONG size, int class) {
	const LONG not_implemented = 0xC0000002, not_supported = 0xC00000BB;
	LONG result = real_set_information(file, status, info, size, class);
	return result == not_implemented ? not_supported : result;
}

/* 3. UDP: SIO_UDP_NETRESET is accepted and ignored. */
static int socket_ioctl(SOCKET s, DWORD code, void *in, DWORD in_size, void *out, DWORD out_size, DWORD *returned, void *overlapped, void *done) {
	const DWORD net_reset = 0x9800000F;
	return code == net_reset ? 0 : WSAIoctl(s, code, in, in_size, out, out_size, returned, overlapped, done);
}

/* 4. A Unix socket is a TCP port of this address. An ordinary file at the socket's path has the port.
 * A certain time of modification makes that file look like a socket. */
#define UNIX_HOST "127.0.0.99"
#define SOCKET_TIME 86400
static char *paths[65536]; /* by handle; NULL for a real Internet socket */
#define PATH(s) paths[(s) / 4 % 65536]

static int refuse(int error) {
	WSASetLastError(error);
	return -1;
}

static SOCKET open_socket(int family, int type, int protocol, void *info, GROUP group, DWORD flags) {
	SOCKET s = WSASocketW(family == AF_UNIX ? AF_INET : family, type, protocol, info, group, flags);
	PATH(s) = family == AF_UNIX ? "" : NULL;
	return s;
}

static int socket_name(SOCKET s, struct sockaddr *addr, int *size) {
	if (!PATH(s))
		return getsockname(s, addr, size);
	memset(addr, 0, *size);
	addr->sa_family = AF_UNIX;
	strcpy((char *)addr + sizeof addr->sa_family, PATH(s));
	return 0;
}

static int bind_socket(SOCKET s, struct sockaddr *addr, int size) {
	if (addr->sa_family != AF_UNIX)
		return bind(s, addr, size);
	if (GetFileAttributesA(addr->sa_data) != INVALID_FILE_ATTRIBUTES)
		return refuse(WSAEADDRINUSE);
	struct sockaddr_in tcp = {.sin_family = AF_INET, .sin_addr.s_addr = inet_addr(UNIX_HOST)};
	size = sizeof tcp;
	FILE *file;
	if (bind(s, (void *)&tcp, size) || getsockname(s, (void *)&tcp, &size) || !(file = fopen(addr->sa_data, "wb")))
		return refuse(WSAEINVAL);
	fwrite(&tcp, size, 1, file);
	PATH(s) = strdup(addr->sa_data);
	return fclose(file) || utime(addr->sa_data, &(struct utimbuf){SOCKET_TIME, SOCKET_TIME});
}

static int connect_socket(SOCKET s, struct sockaddr *addr, int size) {
	if (addr->sa_family != AF_UNIX)
		return connect(s, addr, size);
	FILE *file = fopen(addr->sa_data, "rb");
	if (!file)
		return refuse(WSAECONNREFUSED);
	struct sockaddr_in tcp;
	size = fread(&tcp, 1, sizeof tcp, file);
	fclose(file);
	return size == sizeof tcp ? connect(s, (void *)&tcp, size) : refuse(WSAECONNREFUSED);
}

static void accepted_addrs(void *buffer, DWORD size, DWORD local_room, DWORD remote_room,
	struct sockaddr_in **local, int *local_size, struct sockaddr_in **remote, int *remote_size) {
	static SOCKADDR_STORAGE nameless = {AF_UNIX};
	GetAcceptExSockaddrs(buffer, size, local_room, remote_room, (void *)local, local_size, (void *)remote, remote_size);
	if ((*local)->sin_family == AF_INET && (*local)->sin_addr.s_addr == inet_addr(UNIX_HOST))
		*local = *remote = (void *)&nameless;
}

static DWORD socket_attribute(FILETIME t) {
	const ULONGLONG per_second = 10000000, until_1970 = 11644473600;
	ULONGLONG ticks = (ULONGLONG)t.dwHighDateTime << 32 | t.dwLowDateTime;
	return ticks / per_second - until_1970 == SOCKET_TIME ? FILE_ATTRIBUTE_REPARSE_POINT : 0;
}

static BOOL path_attributes(WCHAR *path, GET_FILEEX_INFO_LEVELS level, WIN32_FILE_ATTRIBUTE_DATA *info) {
	if (!GetFileAttributesExW(path, level, info))
		return FALSE;
	info->dwFileAttributes |= socket_attribute(info->ftLastWriteTime);
	return TRUE;
}

static BOOL file_attributes(HANDLE file, BY_HANDLE_FILE_INFORMATION *info) {
	if (!GetFileInformationByHandle(file, info))
		return FALSE;
	info->dwFileAttributes |= socket_attribute(info->ftLastWriteTime);
	return TRUE;
}

static BOOL file_details(HANDLE file, FILE_INFO_BY_HANDLE_CLASS class, void *details, DWORD size) {
	const DWORD unix_socket_tag = 0x80000023;
	BY_HANDLE_FILE_INFORMATION info;
	if (class != FileAttributeTagInfo || !file_attributes(file, &info) || !socket_attribute(info.ftLastWriteTime))
		return GetFileInformationByHandleEx(file, class, details, size);
	*(FILE_ATTRIBUTE_TAG_INFO *)details = (FILE_ATTRIBUTE_TAG_INFO){info.dwFileAttributes, unix_socket_tag};
	return TRUE;
}

/* 5. If a connection is reset before it is accepted, AcceptEx ends with "connection reset", and Go
 * waits for the next connection. Wine reports "not connected", which would end the server. */
static BOOL overlapped_result(SOCKET s, OVERLAPPED *overlapped, DWORD *size, BOOL wait, DWORD *flags) {
	if (WSAGetOverlappedResult(s, overlapped, size, wait, flags))
		return TRUE;
	int error = WSAGetLastError(), listens = 0, room = sizeof listens;
	if (error == WSAENOTCONN)
		getsockopt(s, SOL_SOCKET, SO_ACCEPTCONN, (char *)&listens, &room);
	WSASetLastError(listens ? WSAECONNRESET : error);
	return FALSE;
}

/* Go finds all these functions with GetProcAddress. */
static void *look_up(HMODULE module, char *name) {
	static const struct {
		char *name;
		void *function;
	} stand_ins[] = {
		{"NtSetInformationFile", set_information}, {"WSAIoctl", socket_ioctl}, {"WSASocketW", open_socket},
		{"getsockname", socket_name}, {"bind", bind_socket}, {"connect", connect_socket}, {"GetAcceptExSockaddrs", accepted_addrs},
		{"GetFileAttributesExW", path_attributes}, {"GetFileInformationByHandle", file_attributes}, {"GetFileInformationByHandleEx", file_details},
		{"WSAGetOverlappedResult", overlapped_result},
	};
	void *real = GetProcAddress(module, name);
	if (IS_INTRESOURCE(name))
		return real;
	if (!strcmp(name, "NtSetInformationFile"))
		real_set_information = real;
	for (size_t i = 0; i < ARRAYSIZE(stand_ins); i++)
		if (!strcmp(name, stand_ins[i].name))
			return stand_ins[i].function;
	return real;
}

/* DllMain replaces the program's import of GetProcAddress. */
BOOL WINAPI DllMain(HINSTANCE self, DWORD reason, void *reserved) {
	if (reason != DLL_PROCESS_ATTACH)
		return TRUE;
	char *program = (char *)GetModuleHandleA(NULL);
	IMAGE_NT_HEADERS *headers = (void *)(program + ((IMAGE_DOS_HEADER *)program)->e_lfanew);
	IMAGE_IMPORT_DESCRIPTOR *dll = (void *)(program + headers->OptionalHeader.DataDirectory[IMAGE_DIRECTORY_ENTRY_IMPORT].VirtualAddress);
	void *real = GetProcAddress(GetModuleHandleA("kernel32"), "GetProcAddress");
	DWORD before;
	for (; dll->Name; dll++)
		for (void **entry = (void **)(program + dll->FirstThunk); *entry; entry++)
			if (*entry == real && VirtualProtect(entry, sizeof *entry, PAGE_READWRITE, &before))
				*entry = look_up;
	return TRUE;
}
