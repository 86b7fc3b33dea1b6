set -e
small="--innodb-log-file-size=8M --skip-name-resolve"
install -d -o mysql /run/mysqld /var/lib/mysql
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --user=mysql --skip-test-db $small
cat >/tmp/init.sql <<SQL
CREATE DATABASE IF NOT EXISTS blog;
GRANT ALL ON blog.* TO blog IDENTIFIED BY '$DB_PASSWORD';
SQL
exec mariadbd --user=mysql --bind-address=0.0.0.0 --init-file=/tmp/init.sql $small
