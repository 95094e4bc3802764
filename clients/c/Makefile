# The C library that reads copies of tables, and its package description.
PREFIX  ?= /usr/local
VERSION ?= 1.4.0
CFLAGS  ?= -O2 -g
CFLAGS  += -std=gnu11 -Wall -Wextra -fPIC -fvisibility=default -pthread

.PHONY: all install clean arion_embedded.pc # which has PREFIX in it
all: libarion_embedded.so libarion_embedded.a arion_embedded.pc

arion_embedded.o: arion_embedded.c arion_embedded.h
	$(CC) $(CFLAGS) -c -o $@ $<

libarion_embedded.so: arion_embedded.o
	$(CC) -shared -pthread -Wl,-soname,libarion_embedded.so.0 -o $@ $<

libarion_embedded.a: arion_embedded.o
	$(AR) rcs $@ $<

arion_embedded.pc:
	printf 'prefix=%s\nName: arion_embedded\nDescription: Reads copies of Arion tables\nVersion: %s\nCflags: -I$${prefix}/include\nLibs: -L$${prefix}/lib -larion_embedded -pthread\n' '$(PREFIX)' '$(VERSION)' > $@

install: all
	install -D -m 644 arion_embedded.h $(DESTDIR)$(PREFIX)/include/arion_embedded.h
	install -D -m 755 libarion_embedded.so $(DESTDIR)$(PREFIX)/lib/libarion_embedded.so.0
	ln -sf libarion_embedded.so.0 $(DESTDIR)$(PREFIX)/lib/libarion_embedded.so
	install -D -m 644 libarion_embedded.a $(DESTDIR)$(PREFIX)/lib/libarion_embedded.a
	install -D -m 644 arion_embedded.pc $(DESTDIR)$(PREFIX)/lib/pkgconfig/arion_embedded.pc

clean:
	rm -f *.o *.so *.a *.pc
