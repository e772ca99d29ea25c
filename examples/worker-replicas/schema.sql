create table visits ();
